# The three brokers of the examples. They start once the test has added the sidecar.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../../kubernetes/emqx]
replicas: [{name: emqx, count: 0}]
patches:
  # The preStop hook fits the shorter drain in ../values.yaml.
  - target: {kind: StatefulSet}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/lifecycle, value: {preStop: {exec: {command: [sleep, "30"]}}}}
      - {op: replace, path: /spec/template/spec/containers/0/image, value: EMQX_IMAGE}
      - {op: add, path: /spec/template/spec/containers/0/resources, value: {requests: {cpu: 100m}}}
