# Lets the sidecars watch the hook servers. A sidecar has the service account of its pod, which is EMQX's.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mqedge-sidecar
rules:
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mqedge-sidecar
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: mqedge-sidecar}
subjects:
  - {kind: ServiceAccount, name: default} # the serviceAccountName of EMQX's pods
