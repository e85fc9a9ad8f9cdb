- op: test
  path: /spec/template/spec/containers/0/name
  value: speaker
- op: add
  path: /spec/template/spec/containers/0/securityContext/capabilities/add/-
  value: NET_ADMIN
