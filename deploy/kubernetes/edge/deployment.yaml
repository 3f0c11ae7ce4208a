apiVersion: apps/v1
kind: Deployment
metadata:
  name: mqedge
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1} # the new edge is there before the clients of an old one come back
  selector:
    matchLabels: {app.kubernetes.io/name: mqedge}
  template:
    metadata:
      labels: {app.kubernetes.io/name: mqedge}
    spec:
      serviceAccountName: mqedge
      terminationGracePeriodSeconds: 110 # drain.delay + drain.deadline + 11 s = 106 s, or the rest is killed
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532 # so that it can read the Secrets
        seccompProfile: {type: RuntimeDefault}
        sysctls:
          - {name: net.ipv4.ip_local_port_range, value: "10240 65535"} # connections to each EMQX pod: 55,000 instead of 28,000
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: mqedge}
          matchLabelKeys: [pod-template-hash] # the pods that a rollout replaces do not count
      affinity: # a second constraint would make the scheduler ignore both on nodes without a zone
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: mqedge}
      containers:
        - name: mqedge
          image: mqedge:latest
          imagePullPolicy: IfNotPresent
          args: [run, -c, /etc/mqedge/mqedge.yaml]
          env:
            - {name: STATE_DIRECTORY, value: /var/lib/mqedge}
          ports:
            - {name: mqtts, containerPort: 8883}
            - {name: wss, containerPort: 8084}
            - {name: admin, containerPort: 9901}
          startupProbe: # until the process serves HTTP
            httpGet: {path: /livez, port: admin}
            periodSeconds: 1
            timeoutSeconds: 10
            failureThreshold: 180
          livenessProbe: # never /readyz here: it is 503 during a drain and while memory is short, and a restart would end every client
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 18
          readinessProbe: # 503 until EMQX has answered, while memory is short, and from SIGTERM on; 6 failures take longer than drain.delay
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 1Gi} # mqedge sets GOMEMLIMIT to 90 % of it, and accepts no more clients before it is reached
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]} # no port is below 1024, so not even NET_BIND_SERVICE is needed
          volumeMounts: # whole folders: what is renewed does not appear in a subPath
            - {name: config, mountPath: /etc/mqedge, readOnly: true}
            - {name: tls, mountPath: /secrets/tls, readOnly: true}
            - {name: admin, mountPath: /secrets/admin, readOnly: true}
            - {name: state, mountPath: /var/lib/mqedge}
      volumes:
        - name: config
          configMap: {name: mqedge}
        - name: tls
          secret: {secretName: mqedge-tls, defaultMode: 0440}
        - name: admin
          secret: {secretName: mqedge-admin, defaultMode: 0440}
        - name: state # keeps drains, shares and blocks when the container restarts
          emptyDir: {}
