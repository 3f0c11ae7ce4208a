# Lets the edges watch the pods of the Services in this namespace.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mqedge
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mqedge
rules:
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mqedge
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: mqedge}
subjects:
  - {kind: ServiceAccount, name: mqedge}
