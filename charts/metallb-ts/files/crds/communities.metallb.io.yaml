# Written by tools/manifests.ts from src/model/crds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: communities.metallb.io
spec:
  group: metallb.io
  names:
    kind: Community
    listKind: CommunityList
    plural: communities
    singular: community
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: Names for BGP communities.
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
              description: The names.
              properties:
                communities:
                  type: array
                  description: Names and what they stand for.
                  items:
                    type: object
                    description: A name and what it stands for.
                    properties:
                      name:
                        type: string
                        description: The name by which BGPAdvertisements speak of the community.
                      value:
                        type: string
                        description: "The community: 65000:1, or large:65000:1:2."
            status:
              type: object
              description: Nothing yet.
      subresources:
        status: {}
