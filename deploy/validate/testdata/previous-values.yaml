# The defaults of the chart before it used the Kubernetes API.
image:
  repository: ghcr.io/mqedge/mqedge
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
fullnameOverride: ""
adminSecret: ""
restartOnChange: false
emqx:
  service: emqx-headless
  ports: {emqx: 1883, emqx-ws: 8083}
gossip:
  secret: ""
  port: 7946
  join: []
  allow: [10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, "fc00::/7"]
edge:
  enabled: true
  replicas: 2
  secrets: {tls: mqedge-tls}
  config:
    listeners:
      mqtts:
        bind: "[::]:8883"
        upstream: emqx
        tls:
          certificates: [{cert_file: /secrets/tls/tls.crt, key_file: /secrets/tls/tls.key}]
      wss:
        bind: "[::]:8084"
        protocol: mqtt_ws
        upstream: emqx-ws
        tls:
          certificates: [{cert_file: /secrets/tls/tls.crt, key_file: /secrets/tls/tls.key}]
    upstreams:
      emqx:
        send_proxy: v2
        health: {active: {type: emqx}}
      emqx-ws:
        send_proxy: v2
        health: {active: {type: emqx}}
  drain:
    delaySeconds: 20
    overSeconds: 60
  service:
    annotations: {}
    spec: {type: LoadBalancer}
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 1Gi}
  env: []
  podLabels: {}
  podAnnotations: {}
  podSpec:
    securityContext:
      runAsUser: 65532
      runAsGroup: 65532
      fsGroup: 65532
      sysctls:
        - {name: net.ipv4.ip_local_port_range, value: "10240 65535"}
        - {name: net.ipv4.ip_unprivileged_port_start, value: "0"}
agent:
  enabled: false
  adminPort: 9911
  secrets: {}
  config: {}
  resources:
    requests: {cpu: 20m, memory: 32Mi}
    limits: {memory: 128Mi}
  env: []
  podLabels: {}
  podAnnotations: {}
  podSpec:
    nodeSelector: {emqx: "true"}
    securityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
sidecar:
  enabled: false
  target: statefulset
  emqxContainer: emqx
  runAsUser: 65532
  port: 9000
  hookServer:
    service: hookserver
    container: ""
    port: 9000
  secrets: {}
  config:
    upstreams:
      hooks:
        balance: hash
        health: {active: {type: grpc}}
        exhook:
          hooks: [{name: client.authenticate}, {name: client.authorize}, {name: message.publish}]
          state_file: /var/lib/mqedge/exhook.json
          timeout: 2s
          hedge_after: 200ms
  resources:
    requests: {cpu: 50m, memory: 48Mi}
    limits: {memory: 256Mi}
  env: []
networkPolicy:
  enabled: true
  adminFrom:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
podMonitor:
  enabled: false
  labels: {}
  interval: 15s
