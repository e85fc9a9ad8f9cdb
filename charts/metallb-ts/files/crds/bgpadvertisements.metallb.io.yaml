# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpadvertisements.metallb.io
spec:
  group: metallb.io
  names:
    kind: BGPAdvertisement
    listKind: BGPAdvertisementList
    plural: bgpadvertisements
    singular: bgpadvertisement
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: IPAddressPools
          type: string
          jsonPath: .spec.ipAddressPools
        - name: IPAddressPool Selectors
          type: string
          jsonPath: .spec.ipAddressPoolSelectors
        - name: Peers
          type: string
          jsonPath: .spec.peers
        - name: Node Selectors
          type: string
          jsonPath: .spec.nodeSelectors
          priority: 10
      schema:
        openAPIV3Schema:
          type: object
          description: Announces the addresses of pools to BGP peers.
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
              description: What is announced, to whom, and with which attributes.
              properties:
                aggregationLength:
                  type: integer
                  description: Length of the IPv4 prefixes that addresses are announced in.
                  format: int32
                  minimum: 1
                  default: 32
                aggregationLengthV6:
                  type: integer
                  description: Length of the IPv6 prefixes that addresses are announced in.
                  format: int32
                  default: 128
                communities:
                  type: array
                  description: "BGP communities: 65000:1, large:65000:1:2, or an alias that a Community object
                    defines."
                  items:
                    type: string
                localPref:
                  type: integer
                  description: LOCAL_PREF of the routes, for peers of the same autonomous system.
                  format: int32
                peers:
                  type: array
                  description: Names of the BGPPeers to announce to; all when empty.
                  items:
                    type: string
                ipAddressPools:
                  type: array
                  description: Pools by name; together with the selectors empty, every pool.
                  items:
                    type: string
                ipAddressPoolSelectors:
                  type: array
                  description: Pools by label, in addition to those by name.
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
                nodeSelectors:
                  type: array
                  description: The nodes that announce; every node when empty.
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
                serviceSelectors:
                  type: array
                  description: The services that are announced; every service when empty.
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
              x-kubernetes-validations:
                - rule: "!has(self.serviceSelectors) || size(self.serviceSelectors) == 0 ||
                    ((!has(self.aggregationLength) || self.aggregationLength == 32) &&
                    (!has(self.aggregationLengthV6) || self.aggregationLengthV6 == 128))"
                  message: "serviceSelectors need single addresses: serviceSelectors and aggregationLength are
                    mutually exclusive, so aggregationLength must be 32 and aggregationLengthV6 128"
            status:
              type: object
              description: Nothing yet.
      subresources:
        status: {}
