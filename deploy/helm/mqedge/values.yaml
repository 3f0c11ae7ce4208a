# Each `config` is an mqedge configuration: see `mqedge explain`. Helm merges yours with these defaults, and null removes a key.
# The chart writes the sections admin and drain, because probes and grace periods depend on them.

image:
  repository: ghcr.io/mqedge/mqedge
  tag: ""                         # "": the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []                 # such as [{name: registry}]; the sidecar uses those of EMQX's pods

fullnameOverride: ""              # the beginning of all names; "": from the name of the release
adminSecret: ""                   # a Secret with the key token, for `mqedge reload` and other changes; "": the chart makes one
restartOnChange: false            # true: a changed config replaces edges and agents, and all clients reconnect

emqx:
  service: emqx-headless          # a headless Service with all nodes that take clients; not used with agents
  ports: {emqx: 1883, emqx-ws: 8083} # for each upstream, the port of a listener with proxy_protocol = true

# With gossip, edges share drains, health and session tickets. Agents need it.
gossip:
  secret: ""                      # a Secret with the key gossip.keys, from `mqedge keygen`; "": no gossip
  port: 7946                      # agents open it on their hosts, where MetalLB uses 7946, too
  join: []                        # host:port of members outside this release
  allow: [10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, "fc00::/7"] # the networks of your pods and nodes

edge:
  enabled: true
  replicas: 2                     # null, if an autoscaler sets it
  secrets: {tls: mqedge-tls}      # FOLDER: SECRET mounts the Secret at /secrets/FOLDER
  config:
    listeners:                    # the Service and the NetworkPolicy get their ports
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
    upstreams:                    # without endpoints, dns or gossip, they use emqx.service or the agents
      emqx:
        send_proxy: v2
        health: {active: {type: emqx}}
      emqx-ws:
        send_proxy: v2
        health: {active: {type: emqx}}
  drain:
    delaySeconds: 20              # accept clients until the load balancer has noticed that the pod stops
    overSeconds: 60               # then disconnect them evenly
  service:
    annotations: {}
    spec: {type: LoadBalancer}    # all fields of a Service but ports and selector
  resources:                      # no CPU limit: it would pause all connections
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 1Gi}
  env: []
  podLabels: {}
  podAnnotations: {}
  podSpec:                        # more fields of the pod, such as nodeSelector, tolerations or priorityClassName
    securityContext:
      runAsUser: 65532
      runAsGroup: 65532
      fsGroup: 65532              # lets mqedge read the Secrets
      sysctls:
        - {name: net.ipv4.ip_local_port_range, value: "10240 65535"} # 55,000 connections to each EMQX pod
        - {name: net.ipv4.ip_unprivileged_port_start, value: "0"}    # for listeners on 80 or 443

# An agent on each host where EMQX uses the host's network. It announces emqx.ports, unless config has gossip.announce.
agent:
  enabled: false
  adminPort: 9911                 # on the host's loopback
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

# An mqedge in each EMQX pod, for its hooks. The chart makes the configuration and a patch, which you apply to EMQX.
sidecar:
  enabled: false
  target: statefulset             # what runs EMQX: statefulset, deployment, operator or operator-with-replicants
  emqxContainer: emqx
  runAsUser: 65532                # null: the user of EMQX's pods, who must not be root
  port: 9000                      # where EMQX calls the sidecar
  hookServer:
    service: hookserver           # a headless Service
    container: ""                 # or the name of a sidecar in EMQX's pods
    port: 9000
  secrets: {}
  config:
    upstreams:
      hooks:
        balance: hash
        health: {active: {type: grpc}}
        exhook:
          # What your hook servers register. Without this list, an EMQX node that starts before them accepts every client.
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
  adminFrom:                      # who may read the edges' metrics, dashboard and client ids; []: nobody
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}

podMonitor:                       # for the Prometheus operator
  enabled: false
  labels: {}
  interval: 15s
