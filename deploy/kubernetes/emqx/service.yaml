# Resolves to every EMQX pod, even if it is not ready, because nodes need that to find each other. The edges still see which pods serve.
apiVersion: v1
kind: Service
metadata:
  name: emqx-headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: emqx}
  ports:
    - {name: mqtt, port: 1883, targetPort: mqtt}
    - {name: ws, port: 8083, targetPort: ws}
    - {name: dashboard, port: 18083, targetPort: dashboard}
    - {name: ekka, port: 4370, targetPort: ekka}
    - {name: rpc, port: 5369, targetPort: rpc}
