# EMQX from its operator 2.3, with sidecars, and two edges in front.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../edge
  - emqx.yaml
  - service.yaml
  - networkpolicy.yaml
components:
  - ../sidecar
  - ../sidecar-replicants
patches:
  - target: {kind: Deployment, name: mqedge}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: EMQX_SERVICE, value: emqx-nodes}}
  - target: {kind: NetworkPolicy, name: mqedge}
    patch: |
      - {op: replace, path: /spec/egress/1/to/0/podSelector/matchLabels, value: {apps.emqx.io/instance: emqx}}
images:
  - {name: mqedge, newName: mqedge, newTag: latest} # no image is published: write your own here, see docs/start/install.md
