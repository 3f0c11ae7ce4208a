apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: mqedge-agent
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: mqedge-agent}
  # An agent of commit 021041bf withdraws its node when it stops. So replace the next agent only when that node is back.
  minReadySeconds: 20
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1}
  template:
    metadata:
      labels: {app.kubernetes.io/name: mqedge-agent}
    spec:
      automountServiceAccountToken: false
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet # or mqedge-gossip does not resolve on the host's network
      nodeSelector: {emqx: "true"} # kubectl label node NAME emqx=true
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: mqedge
          image: mqedge:latest
          imagePullPolicy: IfNotPresent
          args: [run, -c, /etc/mqedge/mqedge.yaml]
          env:
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: HOST_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - {name: STATE_DIRECTORY, value: /var/lib/mqedge}
          ports:
            - {name: gossip-tcp, containerPort: 7946, hostPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, hostPort: 7946, protocol: UDP}
          livenessProbe: # not exec: a second mqedge would count against the memory limit
            httpGet: {host: 127.0.0.1, path: /livez, port: 9911}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 18
          resources:
            requests: {cpu: 20m, memory: 32Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/mqedge, readOnly: true}
            - {name: gossip, mountPath: /secrets/gossip, readOnly: true}
            - {name: state, mountPath: /var/lib/mqedge}
      volumes:
        - name: config
          configMap: {name: mqedge-agent}
        - name: gossip
          secret: {secretName: mqedge-gossip, defaultMode: 0440}
        - name: state
          emptyDir: {}
