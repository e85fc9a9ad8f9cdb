# Written by tools/manifests.ts from manifests/.
failurePolicy: Ignore
matchConstraints:
  resourceRules:
    - apiGroups:
        - ""
      apiVersions:
        - v1
      operations:
        - CREATE
        - UPDATE
      resources:
        - events
matchConditions:
  - name: names-our-programs
    expression: '[dyn(object), dyn(oldObject)].exists(event, event != null &&
      [event.?source.?component.orValue(""),
      event.?reportingComponent.orValue("")].exists(name, name in
      ["metallb-controller", "metallb-speaker"]))'
  - name: could-become-history
    expression: '[dyn(object), dyn(oldObject)].exists(event, event != null &&
      (event.involvedObject.?kind.orValue("") == "Node" ? request.namespace ==
      "default" : request.namespace ==
      event.involvedObject.?namespace.orValue("")))'
validations:
  - message: only those who may create events in all namespaces can write events of
      metallb-controller and metallb-speaker
    reason: Forbidden
    expression: authorizer.group("").resource("events").check("create").allowed()
