apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: emqx
spec:
  serviceName: emqx-headless
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 15 # the edges' checks must find a new pod working before the next one is drained
  selector:
    matchLabels: {app.kubernetes.io/name: emqx}
  template:
    metadata:
      labels: {app.kubernetes.io/name: emqx}
    spec:
      terminationGracePeriodSeconds: 120 # preStop, then time for EMQX and the sidecar to stop
      securityContext: {fsGroup: 1000}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: emqx}
      containers:
        - name: emqx
          image: emqx/emqx:5.8.9 # from 5.9, a cluster needs EMQX_LICENSE__KEY
          # containerd 2 allows 1,024 open files, and so about 1,000 clients, unless the container raises its own limit.
          args: [sh, -c, 'ulimit -n $(ulimit -Hn); exec /opt/emqx/bin/emqx foreground']
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: EMQX_NODE__NAME, value: "emqx@$(POD_NAME).emqx-headless.default.svc.cluster.local"} # default: the namespace
            - name: EMQX_NODE__COOKIE
              valueFrom: {secretKeyRef: {name: emqx-cookie, key: cookie}}
            - name: EMQX_DASHBOARD__DEFAULT_PASSWORD
              valueFrom: {secretKeyRef: {name: emqx-dashboard, key: EMQX_DASHBOARD__DEFAULT_PASSWORD}}
            - {name: EMQX_CLUSTER__DISCOVERY_STRATEGY, value: dns}
            - {name: EMQX_CLUSTER__DNS__NAME, value: emqx-headless.default.svc.cluster.local}
            - {name: EMQX_CLUSTER__DNS__RECORD_TYPE, value: srv}
            # Every connection has a PROXY header, from mqedge: see networkpolicy.yaml.
            - {name: EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL, value: "true"}
            - {name: EMQX_LISTENERS__WS__DEFAULT__PROXY_PROTOCOL, value: "true"}
            - {name: EMQX_LISTENERS__SSL__DEFAULT__ENABLE, value: "false"}
            - {name: EMQX_LISTENERS__WSS__DEFAULT__ENABLE, value: "false"}
          ports:
            - {name: mqtt, containerPort: 1883}
            - {name: ws, containerPort: 8083}
            - {name: dashboard, containerPort: 18083}
            - {name: ekka, containerPort: 4370}
            - {name: rpc, containerPort: 5369}
          lifecycle: # EMQX keeps serving while the edges move its clients over drain.over, which is 60 s
            preStop: {exec: {command: [sleep, "70"]}}
          startupProbe:
            httpGet: {path: /status, port: dashboard}
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /status, port: dashboard}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /status, port: dashboard}
            periodSeconds: 30
            failureThreshold: 5
          volumeMounts:
            - {name: data, mountPath: /opt/emqx/data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
