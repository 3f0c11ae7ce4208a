# EMQX with its hook server as a sidecar, and without an fsGroup or a token. Tests also use it as a StatefulSet.
apiVersion: apps/v1
kind: Deployment
metadata: {name: emqx}
spec:
  selector: {matchLabels: {app: emqx}}
  template:
    metadata: {labels: {app: emqx}}
    spec:
      automountServiceAccountToken: false
      initContainers:
        - {name: prepare, image: prepare}
        - {name: hookserver, image: hookserver, restartPolicy: Always}
      containers:
        - {name: emqx, image: emqx, env: [{name: OWN, value: kept}]}
      volumes: [{name: own, emptyDir: {}}]
