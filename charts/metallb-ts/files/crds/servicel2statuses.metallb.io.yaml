# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicel2statuses.metallb.io
spec:
  group: metallb.io
  names:
    kind: ServiceL2Status
    listKind: ServiceL2StatusList
    plural: servicel2statuses
    singular: servicel2status
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Allocated Node
          type: string
          jsonPath: .status.node
        - name: Service Name
          type: string
          jsonPath: .status.serviceName
        - name: Service Namespace
          type: string
          jsonPath: .status.serviceNamespace
      schema:
        openAPIV3Schema:
          type: object
          description: Tells which node announces a service in the local network.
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
              description: "Nothing: the object only tells."
            status:
              type: object
              description: What the node announces.
              properties:
                conditions:
                  type: array
                  description: What other speakers see of it on the wire.
                  items:
                    type: object
                    description: One finding.
                    properties:
                      lastTransitionTime:
                        type: string
                        description: When the condition was found so.
                        format: date-time
                      message:
                        type: string
                        description: What is wrong, for people.
                        maxLength: 32768
                      observedGeneration:
                        type: integer
                        description: The generation of the object that was looked at.
                        format: int64
                        minimum: 0
                      reason:
                        type: string
                        description: Why, in one word for programs.
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      status:
                        type: string
                        description: Whether it holds.
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      type:
                        type: string
                        description: What was looked at.
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                    required:
                      - lastTransitionTime
                      - message
                      - reason
                      - status
                      - type
                  x-kubernetes-list-map-keys:
                    - type
                  x-kubernetes-list-type: map
                interfaces:
                  type: array
                  description: The interfaces that the node announces on; all when empty.
                  items:
                    type: object
                    description: One interface.
                    properties:
                      name:
                        type: string
                        description: The name of the interface.
                node:
                  type: string
                  description: The node that announces.
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed once it is set
                serviceName:
                  type: string
                  description: The name of the service.
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed once it is set
                serviceNamespace:
                  type: string
                  description: The namespace of the service.
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: cannot be changed once it is set
      subresources:
        status: {}
