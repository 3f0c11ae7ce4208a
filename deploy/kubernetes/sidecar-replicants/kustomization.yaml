# Gives the operator's replicant nodes what the component sidecar has appended for core nodes. List it right after that one.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {group: apps.emqx.io, kind: EMQX}
    patch: |
      - {op: copy, from: /spec/coreTemplate/spec/initContainers/-1, path: /spec/replicantTemplate/spec/initContainers/-}
      - {op: copy, from: /spec/coreTemplate/spec/env/-5, path: /spec/replicantTemplate/spec/env/-}
      - {op: copy, from: /spec/coreTemplate/spec/env/-4, path: /spec/replicantTemplate/spec/env/-}
      - {op: copy, from: /spec/coreTemplate/spec/env/-3, path: /spec/replicantTemplate/spec/env/-}
      - {op: copy, from: /spec/coreTemplate/spec/env/-2, path: /spec/replicantTemplate/spec/env/-}
      - {op: copy, from: /spec/coreTemplate/spec/env/-1, path: /spec/replicantTemplate/spec/env/-}
      - {op: copy, from: /spec/coreTemplate/spec/extraVolumes/-4, path: /spec/replicantTemplate/spec/extraVolumes/-}
      - {op: copy, from: /spec/coreTemplate/spec/extraVolumes/-3, path: /spec/replicantTemplate/spec/extraVolumes/-}
      - {op: copy, from: /spec/coreTemplate/spec/extraVolumes/-2, path: /spec/replicantTemplate/spec/extraVolumes/-}
      - {op: copy, from: /spec/coreTemplate/spec/extraVolumes/-1, path: /spec/replicantTemplate/spec/extraVolumes/-}
