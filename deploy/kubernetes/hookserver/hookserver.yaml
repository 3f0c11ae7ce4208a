apiVersion: apps/v1
kind: Deployment
metadata:
  name: hookserver
spec:
  replicas: 2
  minReadySeconds: 15 # the sidecars' checks must find a new pod working before an old one stops
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app: hookserver}
  template:
    metadata:
      labels: {app: hookserver}
    spec:
      terminationGracePeriodSeconds: 30
      containers:
        - name: hookserver
          image: example.com/hookserver
          ports:
            - {name: grpc, containerPort: 9000}
          readinessProbe:
            tcpSocket: {port: grpc}
            periodSeconds: 2
          lifecycle: # the server keeps answering until the sidecars have stopped calling it
            preStop: {sleep: {seconds: 10}} # before Kubernetes 1.30: {exec: {command: [sleep, "10"]}}
---
apiVersion: v1
kind: Service
metadata:
  name: hookserver
spec:
  clusterIP: None # only sidecars that use the DNS need this
  selector: {app: hookserver}
  ports:
    - {name: grpc, port: 9000}
