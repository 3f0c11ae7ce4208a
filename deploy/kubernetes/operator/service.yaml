# The nodes that take clients. The operator's own headless Service has only core nodes.
# Do not set publishNotReadyAddresses: the operator takes a node out of service by making its pod not ready.
apiVersion: v1
kind: Service
metadata:
  name: emqx-nodes
spec:
  clusterIP: None
  selector:
    apps.emqx.io/instance: emqx
    apps.emqx.io/db-role: replicant # core, if there are no replicants
  ports:
    - {name: mqtt, port: 1883}
    - {name: ws, port: 8083}
