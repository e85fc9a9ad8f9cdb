# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ipaddresspools.metallb.io
spec:
  group: metallb.io
  names:
    kind: IPAddressPool
    listKind: IPAddressPoolList
    plural: ipaddresspools
    singular: ipaddresspool
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Auto Assign
          type: boolean
          jsonPath: .spec.autoAssign
        - name: Avoid Buggy IPs
          type: boolean
          jsonPath: .spec.avoidBuggyIPs
        - name: Addresses
          type: string
          jsonPath: .spec.addresses
      schema:
        openAPIV3Schema:
          type: object
          description: A pool of addresses for services of type LoadBalancer.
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
              description: The addresses and the rules for giving them out.
              properties:
                addresses:
                  type: array
                  description: Prefixes such as 192.0.2.0/28 and ranges such as 192.0.2.10-192.0.2.20, of either
                    family.
                  items:
                    type: string
                autoAssign:
                  type: boolean
                  description: Whether services that name neither a pool nor an address get one from here.
                  default: true
                avoidBuggyIPs:
                  type: boolean
                  description: Leaves out IPv4 addresses that end in .0 and .255, which some old devices drop.
                  default: false
                serviceAllocation:
                  type: object
                  description: Which services may use the pool; all when absent.
                  properties:
                    namespaces:
                      type: array
                      description: Names of namespaces whose services may use the pool.
                      items:
                        type: string
                    namespaceSelectors:
                      type: array
                      description: Namespaces, by label, whose services may use the pool.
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
                    priority:
                      type: integer
                      description: Among pools that suit a service, the lowest number comes first, and 0 or none last.
                    serviceSelectors:
                      type: array
                      description: Services, by label, that may use the pool.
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
              required:
                - addresses
            status:
              type: object
              description: How many addresses are in use and how many are left.
              properties:
                assignedIPv4:
                  type: integer
                  description: IPv4 addresses that services hold.
                  format: int64
                assignedIPv6:
                  type: integer
                  description: IPv6 addresses that services hold.
                  format: int64
                availableIPv4:
                  type: integer
                  description: IPv4 addresses that are free.
                  format: int64
                availableIPv6:
                  type: integer
                  description: IPv6 addresses that are free, at most 9223372036854775807.
                  format: int64
                reservedIPv4:
                  type: integer
                  description: IPv4 addresses that are kept for services that do not have them.
                  format: int64
                reservedIPv6:
                  type: integer
                  description: IPv6 addresses that are kept for services that do not have them.
                  format: int64
              required:
                - assignedIPv4
                - assignedIPv6
                - availableIPv4
                - availableIPv6
          required:
            - spec
      subresources:
        status: {}
