# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgppeers.metallb.io
spec:
  conversion:
    strategy: Webhook
    webhook:
      clientConfig:
        service:
          namespace: metallb-system
          name: metallb-webhook-service
          path: /convert
      conversionReviewVersions:
        - v1beta1
        - v1beta2
  group: metallb.io
  names:
    kind: BGPPeer
    listKind: BGPPeerList
    plural: bgppeers
    singular: bgppeer
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: v1beta1 is deprecated, please use v1beta2
      additionalPrinterColumns:
        - name: Address
          type: string
          jsonPath: .spec.peerAddress
        - name: ASN
          type: string
          jsonPath: .spec.peerASN
        - name: BFD Profile
          type: string
          jsonPath: .spec.bfdProfile
        - name: Multi Hops
          type: string
          jsonPath: .spec.ebgpMultiHop
      schema:
        openAPIV3Schema:
          type: object
          description: A router that announces our addresses.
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
              description: The router and how to talk to it.
              properties:
                bfdProfile:
                  type: string
                  description: "Name of the BFDProfile that watches over the session; none: no BFD."
                ebgpMultiHop:
                  type: boolean
                  description: Whether the router is more than one hop away (eBGP).
                holdTime:
                  type: string
                  description: Hold time to propose (RFC 4271), such as 90s or 1m30s.
                keepaliveTime:
                  type: string
                  description: Time between KEEPALIVE messages (RFC 4271), such as 30s.
                myASN:
                  type: integer
                  description: Our own autonomous system number.
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                password:
                  type: string
                  description: Password for TCP MD5 signatures (RFC 2385), in the clear.
                peerASN:
                  type: integer
                  description: The autonomous system number of the peer.
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                peerAddress:
                  type: string
                  description: The address of the peer.
                routerID:
                  type: string
                  description: The BGP identifier that we use, written as an IPv4 address.
                sourceAddress:
                  type: string
                  description: The local address from which the session is opened.
                nodeSelectors:
                  type: array
                  description: The nodes that open a session; every node when empty.
                  items:
                    type: object
                    description: Matches nodes that fulfil all of its parts.
                    properties:
                      matchExpressions:
                        type: array
                        description: Conditions that must all hold.
                        items:
                          type: object
                          description: One condition on one label.
                          properties:
                            key:
                              type: string
                              description: The key of the label.
                            operator:
                              type: string
                              description: "How the label is tested: In, NotIn, Exists or DoesNotExist."
                            values:
                              type: array
                              description: The values that the label is compared with.
                              items:
                                type: string
                              minItems: 1
                          required:
                            - key
                            - operator
                            - values
                      matchLabels:
                        type: object
                        description: Labels that must all be there with exactly these values.
                        additionalProperties:
                          type: string
                peerPort:
                  type: integer
                  description: The TCP port of the peer.
                  minimum: 0
                  maximum: 16384
              required:
                - myASN
                - peerASN
                - peerAddress
            status:
              type: object
              description: Nothing yet.
      subresources:
        status: {}
    - name: v1beta2
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Address
          type: string
          jsonPath: .spec.peerAddress
        - name: ASN
          type: string
          jsonPath: .spec.peerASN
        - name: BFD Profile
          type: string
          jsonPath: .spec.bfdProfile
        - name: Multi Hops
          type: string
          jsonPath: .spec.ebgpMultiHop
      schema:
        openAPIV3Schema:
          type: object
          description: A router that announces our addresses.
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
              description: The router and how to talk to it.
              properties:
                bfdProfile:
                  type: string
                  description: "Name of the BFDProfile that watches over the session; none: no BFD."
                ebgpMultiHop:
                  type: boolean
                  description: Whether the router is more than one hop away (eBGP).
                holdTime:
                  type: string
                  description: Hold time to propose (RFC 4271), such as 90s or 1m30s.
                keepaliveTime:
                  type: string
                  description: Time between KEEPALIVE messages (RFC 4271), such as 30s.
                myASN:
                  type: integer
                  description: Our own autonomous system number.
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                password:
                  type: string
                  description: Password for TCP MD5 signatures (RFC 2385), in the clear.
                peerASN:
                  type: integer
                  description: The autonomous system number of the peer.
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                peerAddress:
                  type: string
                  description: The address of the peer.
                routerID:
                  type: string
                  description: The BGP identifier that we use, written as an IPv4 address.
                sourceAddress:
                  type: string
                  description: The local address from which the session is opened.
                connectTime:
                  type: string
                  description: Time between attempts to connect, in whole seconds.
                  x-kubernetes-validations:
                    - rule: duration(self).getSeconds() >= 1 && duration(self).getSeconds() <= 65535
                      message: connect time should be between 1 seconds to 65535
                    - rule: duration(self).getMilliseconds() % 1000 == 0
                      message: connect time should contain a whole number of seconds
                disableMP:
                  type: boolean
                  description: "Deprecated, without effect: see dualStackAddressFamily."
                  default: false
                dualStackAddressFamily:
                  type: boolean
                  description: Whether the session carries the routes of both families.
                  default: false
                dynamicASN:
                  type: string
                  description: "In place of peerASN: takes any peer of our own system (internal) or of another one
                    (external)."
                  enum:
                    - internal
                    - external
                enableGracefulRestart:
                  type: boolean
                  description: Whether the peer keeps our routes while we restart (RFC 4724); fixed when the object is
                    made.
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: "EnableGracefulRestart cannot be changed after creation: make the peer anew"
                interface:
                  type: string
                  description: "In place of peerAddress: the interface of an unnumbered session."
                localASN:
                  type: integer
                  description: Shown to this peer in place of myASN.
                  format: int64
                  minimum: 1
                  maximum: 4294967295
                nodeSelectors:
                  type: array
                  description: The nodes that open a session; every node when empty.
                  items:
                    type: object
                    description: Matches what fulfils all of its parts; everything when it has none.
                    properties:
                      matchExpressions:
                        type: array
                        description: Conditions that must all hold.
                        items:
                          type: object
                          description: One condition on one label.
                          properties:
                            key:
                              type: string
                              description: The key of the label.
                            operator:
                              type: string
                              description: "How the label is tested: In, NotIn, Exists or DoesNotExist."
                            values:
                              type: array
                              description: The values of In and NotIn, at least one; none for Exists and DoesNotExist.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                          required:
                            - key
                            - operator
                        x-kubernetes-list-type: atomic
                      matchLabels:
                        type: object
                        description: Labels that must all be there with exactly these values.
                        additionalProperties:
                          type: string
                    x-kubernetes-map-type: atomic
                passwordSecret:
                  type: object
                  description: A Secret of type kubernetes.io/basic-auth in MetalLB's namespace whose key `password`
                    holds the password.
                  properties:
                    name:
                      type: string
                      description: Name of the Secret.
                    namespace:
                      type: string
                      description: "Not looked at: it is always MetalLB's own namespace."
                  x-kubernetes-map-type: atomic
                peerPort:
                  type: integer
                  description: The TCP port of the peer.
                  minimum: 1
                  maximum: 16384
                  default: 179
                vrf:
                  type: string
                  description: The VRF of the node in which the session is opened.
              required:
                - myASN
            status:
              type: object
              description: Nothing yet.
      subresources:
        status: {}
