apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - service.yaml
  - pdb.yaml
  - rbac.yaml
  - networkpolicy.yaml
configMapGenerator:
  - name: mqedge
    files: [mqedge.yaml]
    options: {disableNameSuffixHash: true} # a change is reloaded, not rolled out
