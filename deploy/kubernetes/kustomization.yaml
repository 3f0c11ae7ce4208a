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
  - {name: ghcr.io/mqedge/mqedge, newTag: latest} # write a version here
