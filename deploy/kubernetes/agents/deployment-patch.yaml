apiVersion: apps/v1
kind: Deployment
metadata:
  name: mqedge
spec:
  template:
    spec:
      automountServiceAccountToken: false
      containers:
        - name: mqedge
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          ports:
            - {name: gossip-tcp, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          volumeMounts:
            - {name: gossip, mountPath: /secrets/gossip, readOnly: true}
      volumes:
        - name: gossip
          secret: {secretName: mqedge-gossip, defaultMode: 0440}
