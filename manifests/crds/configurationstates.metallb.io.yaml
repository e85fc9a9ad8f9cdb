# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: configurationstates.metallb.io
spec:
  group: metallb.io
  names:
    kind: ConfigurationState
    listKind: ConfigurationStateList
    plural: configurationstates
    singular: configurationstate
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Result
          type: string
          jsonPath: .status.result
        - name: ErrorSummary
          type: string
          jsonPath: .status.errorSummary
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          description: Whether the controller, or the speaker of one node, could use the configuration.
          properties:
            apiVersion:
              type: string
              description: The group and the version in which the object is written.
            kind:
              type: string
              description: The kind of the object.
            metadata:
              type: object
            status:
              type: object
              description: What the program thinks of the configuration.
              properties:
                conditions:
                  type: array
                  description: One finding for each part of the program.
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
                errorSummary:
                  type: string
                  description: The messages of all configuration errors, one a line.
                result:
                  type: string
                  description: Valid, Invalid, or Unknown while nothing was looked at.
                  enum:
                    - Valid
                    - Invalid
                    - Unknown
      subresources:
        status: {}
