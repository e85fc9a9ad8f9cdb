# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicebgpstatuses.metallb.io
spec:
  group: metallb.io
  names:
    kind: ServiceBGPStatus
    listKind: ServiceBGPStatusList
    plural: servicebgpstatuses
    singular: servicebgpstatus
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Node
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
          description: Tells to which BGP peers a node announces a service.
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
                peers:
                  type: array
                  description: Names of the BGPPeers that the node announces the service to.
                  items:
                    type: string
      subresources:
        status: {}
