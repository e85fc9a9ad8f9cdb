# Written by tools/manifests.ts from manifests/.
failurePolicy: Fail
matchConstraints:
  resourceRules:
    - apiGroups:
        - ""
      apiVersions:
        - v1
      operations:
        - UPDATE
      resources:
        - pods/status
    - apiGroups:
        - discovery.k8s.io
      apiVersions:
        - v1
      operations:
        - CREATE
        - UPDATE
        - DELETE
      resources:
        - endpointslices
    - apiGroups:
        - metallb.io
      apiVersions:
        - "*"
      operations:
        - CREATE
        - UPDATE
        - DELETE
      resources:
        - servicel2statuses
        - servicel2statuses/status
        - servicebgpstatuses
        - servicebgpstatuses/status
        - configurationstates
        - configurationstates/status
    - apiGroups:
        - coordination.k8s.io
      apiVersions:
        - v1
      operations:
        - CREATE
        - DELETE
      resources:
        - leases
    - apiGroups:
        - frrk8s.metallb.io
      apiVersions:
        - "*"
      operations:
        - CREATE
        - UPDATE
      resources:
        - frrconfigurations
matchConditions:
  - name: speaker
    expression: request.userInfo.username == "system:serviceaccount:metallb-system:speaker"
variables:
  - name: home
    expression: '"metallb-system"'
  - name: resource
    expression: request.resource.resource
  - name: node
    expression: request.userInfo.?extra[?"authentication.kubernetes.io/node-name"][?0].orValue("")
  - name: now
    expression: dyn(object)
  - name: was
    expression: dyn(oldObject)
  - name: keepsMetadata
    expression: '[variables.now.metadata, variables.was.metadata].all(one,
      one.all(key, key == "managedFields" || key == "generation" ||
      variables.now.metadata[?key] == variables.was.metadata[?key]))'
  - name: conditions
    expression: variables.now.status.?conditions.orValue([])
  - name: oldConditions
    expression: variables.was.status.?conditions.orValue([])
  - name: ready
    expression: variables.conditions.filter(one, one.type == "Ready")
  - name: oldReady
    expression: variables.oldConditions.filter(one, one.type == "Ready")
  - name: marks
    expression: variables.ready.map(one, [one.status, one.?reason.orValue("")]) ==
      [["False", "NodeDead"]] && variables.oldReady.map(one, one.status) ==
      ["True"]
  - name: restores
    expression: variables.ready.map(one, one.status) == ["True"] &&
      variables.oldReady.map(one, [one.status, one.?reason.orValue("")]) ==
      [["False", "NodeDead"]] && !(variables.was.status.?phase.orValue("") in
      ["Succeeded", "Failed"]) &&
      variables.was.status.?containerStatuses.orValue([]).all(container,
      container.?ready.orValue(false)) && variables.oldConditions.all(one,
      one.type != "ContainersReady" || one.status == "True") &&
      variables.was.spec.?readinessGates.orValue([]).all(gate,
      variables.oldConditions.exists(one, one.type == gate.conditionType &&
      one.status == "True"))
  - name: endpoints
    expression: "has(variables.now.endpoints) && variables.now.endpoints != null ?
      variables.now.endpoints : []"
  - name: oldEndpoints
    expression: "has(variables.was.endpoints) && variables.was.endpoints != null ?
      variables.was.endpoints : []"
  - name: fixedParts
    expression: "[variables.endpoints, variables.oldEndpoints].map(all, all.map(one,
      [one.?addresses, one.?targetRef, one.?nodeName, one.?hostname, one.?zone,
      one.?hints, one.?conditions.?terminating]))"
  - name: listsApiServers
    expression: request.namespace == variables.home && [variables.now,
      variables.was].all(one, one == null ||
      one.metadata.?labels[?"endpointslice.kubernetes.io/managed-by"].orValue("")
      == "api-servers.metallb-ts" && one.metadata.name ==
      one.metadata.?labels[?"kubernetes.io/service-name"].orValue("") +
      "-api-servers")
  - name: changesOthersSlice
    expression: variables.resource == "endpointslices" && request.operation ==
      "UPDATE" && !variables.listsApiServers
  - name: isOwn
    expression: variables.node == "" || [variables.now, variables.was].all(one, one
      == null || one.metadata.?labels[?"metallb.io/node"].orValue("") ==
      variables.node && one.?status.?node.orValue(variables.node) ==
      variables.node)
validations:
  - message: a speaker changes nothing of a pod but its condition Ready
    reason: Forbidden
    expression: variables.resource != "pods" || variables.keepsMetadata &&
      [variables.now.status, variables.was.status].all(one, one.all(key, key ==
      "conditions" || variables.now.status[?key] == variables.was.status[?key]))
      && variables.conditions.filter(one, one.type != "Ready") ==
      variables.oldConditions.filter(one, one.type != "Ready")
  - message: a speaker marks only a ready pod, and makes ready only a marked one
      whose containers and readiness gates are ready
    reason: Forbidden
    expression: variables.resource != "pods" || variables.ready ==
      variables.oldReady || variables.marks || variables.restores
  - message: the pod or its namespace has opted out by the annotation
      metallb-ts/node-failover
    reason: Forbidden
    expression: variables.resource != "pods" || !variables.marks ||
      variables.was.metadata.?annotations[?"metallb-ts/node-failover"].orValue(
      dyn(namespaceObject).metadata.?annotations[?"metallb-ts/node-failover"].orValue("true"))
      == "true"
  - message: a speaker creates and deletes only the EndpointSlices with the API
      servers, in its own namespace
    reason: Forbidden
    expression: variables.resource != "endpointslices" || request.operation ==
      "UPDATE" || variables.listsApiServers
  - message: a speaker changes nothing of an EndpointSlice but whether its endpoints
      are ready and serving
    reason: Forbidden
    expression: "!variables.changesOthersSlice || variables.keepsMetadata &&
      variables.now.?ports == variables.was.?ports && variables.fixedParts[0] ==
      variables.fixedParts[1]"
  - message: a speaker changes endpoints only in slices of the EndpointSlice controller
    reason: Forbidden
    expression: '!variables.changesOthersSlice ||
      variables.was.metadata.?labels[?"endpointslice.kubernetes.io/managed-by"].orValue("")
      == "endpointslice-controller.k8s.io"'
  - message: a speaker writes status objects only in its own namespace
    reason: Forbidden
    expression: request.resource.group != "metallb.io" || request.namespace ==
      variables.home
  - message: a speaker reports only what its own node announces
    reason: Forbidden
    expression: '!(variables.resource in ["servicel2statuses",
      "servicebgpstatuses"]) || variables.isOwn || variables.resource ==
      "servicel2statuses" && (request.operation == "DELETE" || request.operation
      == "UPDATE" && variables.keepsMetadata &&
      [variables.now.?status.orValue({}),
      variables.was.?status.orValue({})].all(one, one.all(key, key ==
      "conditions" || variables.now.?status[?key] ==
      variables.was.?status[?key])))'
  - message: a speaker writes only the ConfigurationState of its own node
    reason: Forbidden
    expression: variables.resource != "configurationstates" || variables.node == ""
      || request.name == "speaker-" + variables.node
  - message: a speaker creates and deletes only the Leases of its own node's source
      ports
    reason: Forbidden
    expression: variables.resource != "leases" || [variables.now,
      variables.was].all(one, one == null ||
      one.metadata.name.startsWith("metallb-ts-egress-ports-") &&
      (variables.node == "" || one.?spec.?holderIdentity.orValue("") ==
      variables.node))
  - message: a speaker configures FRR only on its own node
    reason: Forbidden
    expression: variables.resource != "frrconfigurations" || variables.node == "" ||
      request.name == "metallb-" + variables.node &&
      variables.now.?spec.?nodeSelector.?matchLabels[?"kubernetes.io/hostname"].orValue("")
      == variables.node
