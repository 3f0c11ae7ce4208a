# EMQX as a Deployment that is not named emqx, with its hook server as a sidecar that has no probe.
apiVersion: apps/v1
kind: Deployment
metadata: {name: emqx-deployment}
spec:
  replicas: 1
  selector:
    matchLabels: {app: emqx}
  template:
    metadata:
      labels: {app: emqx}
    spec:
      initContainers:
        - name: emqx-exhook-server
          image: WORKLOAD_IMAGE
          imagePullPolicy: IfNotPresent
          args: [hooks, ":9001"]
          restartPolicy: Always
      containers:
        - name: emqx
          image: EMQX_IMAGE
          ports: [{name: mqtt, containerPort: 1883}]
---
apiVersion: v1
kind: Service
metadata: {name: emqx-service}
spec:
  selector: {app: emqx}
  ports: [{name: mqtt, port: 1883, targetPort: mqtt}]
