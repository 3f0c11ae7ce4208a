# Puts a mqedge beside each EMQX node, for its hooks. Needs Kubernetes 1.29 or later, which knows sidecars.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
patches:
  - path: workload-patch.yaml
    target: {kind: StatefulSet|Deployment, name: emqx}
  - path: operator-patch.yaml
    target: {group: apps.emqx.io, kind: EMQX}
  - path: networkpolicy-patch.yaml
    target: {kind: NetworkPolicy, name: emqx}
configMapGenerator:
  - name: mqedge-sidecar
    files: [mqedge.yaml]
    options: {disableNameSuffixHash: true}
