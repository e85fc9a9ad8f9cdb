# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bfdprofiles.metallb.io
spec:
  group: metallb.io
  names:
    kind: BFDProfile
    listKind: BFDProfileList
    plural: bfdprofiles
    singular: bfdprofile
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Passive Mode
          type: boolean
          jsonPath: .spec.passiveMode
        - name: Transmit Interval
          type: integer
          jsonPath: .spec.transmitInterval
        - name: Receive Interval
          type: integer
          jsonPath: .spec.receiveInterval
        - name: Multiplier
          type: integer
          jsonPath: .spec.detectMultiplier
      schema:
        openAPIV3Schema:
          type: object
          description: Settings of the BFD sessions of the BGPPeers that name this profile.
          properties:
            apiVersion:
              type: string
              description: The group and the version in which the object is written.
            kind:
              type: string
              description: The kind of the object.
            metadata:
              type: object
            spec:
              type: object
              description: Timers and modes of BFD sessions.
              properties:
                detectMultiplier:
                  type: integer
                  description: Packets that may be missed before the path counts as down (3).
                  format: int32
                  minimum: 2
                  maximum: 255
                echoInterval:
                  type: integer
                  description: Least time between echo packets, in milliseconds (50).
                  format: int32
                  minimum: 10
                  maximum: 60000
                echoMode:
                  type: boolean
                  description: Whether echo packets are used; single-hop IPv4 only.
                minimumTtl:
                  type: integer
                  description: "Multi-hop: the lowest TTL of packets that are accepted (any)."
                  format: int32
                  minimum: 1
                  maximum: 254
                passiveMode:
                  type: boolean
                  description: Whether to wait for the other side to speak first.
                receiveInterval:
                  type: integer
                  description: Least time between packets received, in milliseconds (300).
                  format: int32
                  minimum: 10
                  maximum: 60000
                transmitInterval:
                  type: integer
                  description: Least time between packets sent, in milliseconds (300).
                  format: int32
                  minimum: 10
                  maximum: 60000
            status:
              type: object
              description: Nothing yet.
      subresources:
        status: {}
