# For a hook server that is itself a sidecar of EMQX, on port 9001. List this after the component sidecar.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  # As the last sidecar, mqedge starts after the hook server and stops before it. The operator's patch has already put it there.
  - target: {kind: StatefulSet|Deployment, name: emqx}
    patch: |
      - {op: test, path: /spec/template/spec/initContainers/0/name, value: mqedge}
      - {op: move, from: /spec/template/spec/initContainers/0, path: /spec/template/spec/initContainers/-}
  - target: {kind: Role|RoleBinding, name: mqedge-sidecar} # this sidecar does not use the API server
    patch: |
      {$patch: delete, apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: mqedge-sidecar}}
configMapGenerator:
  - name: mqedge-sidecar
    behavior: replace
    files: [mqedge.yaml]
    options: {disableNameSuffixHash: true}
