image: {tag: 1.2.3, pullSecrets: [{name: registry}]}
adminSecret: my-token
gossip: {secret: mqedge-gossip}
emqx: {ports: {dashboard: 18083}}
networkPolicy: {adminFrom: []}
edge:
  replicas: null
  drain: {delaySeconds: 47, overSeconds: 600}
  secrets: {devices: device-ca}
  service: {spec: {type: NodePort}, annotations: {example.com/pool: public}}
  env: [{name: LEVEL, value: debug}]
  podLabels: {team: iot}
  podSpec:
    priorityClassName: high
    securityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
  config:
    log: {level: "${LEVEL}"}
    listeners:
      wss: null
      mqtts:
        max_connections: 2000000
        tls: {client_auth: require, client_ca_file: /secrets/devices/ca.crt}
      plain_for_old_devices: {bind: ["[::]:1883", "[::]:1884"], upstream: emqx}
      https:
        bind: "[::]:443"
        protocol: http
        upstream: dashboard
        tls: {acme: {names: [mqtt.example.com], accept_terms: true}}
    upstreams:
      emqx-ws: null
      dashboard: {balance: round_robin}
