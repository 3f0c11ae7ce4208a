# Two hook servers without a preStop hook.
apiVersion: apps/v1
kind: Deployment
metadata: {name: hookserver}
spec:
  replicas: 2
  selector:
    matchLabels: {app: hookserver}
  template:
    metadata:
      labels: {app: hookserver}
    spec:
      containers:
        - name: hookserver
          image: WORKLOAD_IMAGE
          imagePullPolicy: IfNotPresent
          args: [hooks, ":9000"]
          resources: {requests: {cpu: 50m}} # A pod without a request can stall for seconds on a busy node.
          readinessProbe: {tcpSocket: {port: 9000}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: hookserver}
spec:
  clusterIP: None
  selector: {app: hookserver}
  ports: [{name: grpc, port: 9000}]
