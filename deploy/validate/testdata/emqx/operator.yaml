# The pods of workload.yaml, from the operator.
apiVersion: apps.emqx.io/v2
kind: EMQX
metadata: {name: emqx}
spec:
  image: emqx
  coreTemplate:
    spec:
      initContainers:
        - {name: prepare, image: prepare}
        - {name: hookserver, image: hookserver, restartPolicy: Always}
      env: [{name: OWN, value: kept}]
      extraVolumes: [{name: own, emptyDir: {}}]
  replicantTemplate:
    spec:
      initContainers:
        - {name: prepare, image: prepare}
        - {name: hookserver, image: hookserver, restartPolicy: Always}
      env: [{name: OWN, value: kept}]
      extraVolumes: [{name: own, emptyDir: {}}]
