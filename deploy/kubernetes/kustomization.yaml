# Everything in one cluster: three EMQX nodes, each with a mqedge beside it for its hooks, and two edges in front.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - emqx
  - edge
components:
  - sidecar
  #- monitoring    # needs the Prometheus operator
images:
  - {name: mqedge, newName: mqedge, newTag: latest} # no image is published: write your own here, see docs/start/install.md
