# Edges in the cluster, EMQX on the network of its hosts, an agent beside each that announces it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../edge
  - daemonset.yaml
  - service.yaml
patches:
  - path: deployment-patch.yaml
  - path: networkpolicy-patch.yaml
    target: {kind: NetworkPolicy, name: mqedge}
  - target: {kind: Role|RoleBinding, name: mqedge} # these edges do not use the API server
    patch: |
      {$patch: delete, apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: mqedge}}
configMapGenerator:
  - name: mqedge
    behavior: replace
    files: [mqedge.yaml=mqedge-edge.yaml]
    options: {disableNameSuffixHash: true}
  - name: mqedge-agent
    files: [mqedge.yaml=mqedge-agent.yaml]
    options: {disableNameSuffixHash: true}
images:
  - {name: mqedge, newName: mqedge, newTag: latest} # no image is published: write your own here, see docs/start/install.md
