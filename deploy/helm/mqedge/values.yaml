# Each `config` is an mqedge configuration: see `mqedge explain`. Helm merges yours with these defaults, and null removes a key.
# The chart writes admin, drain and auto_reload, because probes, grace periods and rollouts depend on them.

image:
  repository: mqedge              # no image is published: build one with `make image` or `make release`, and push it to your registry
  tag: ""                         # "": the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []                 # such as [{name: registry}]; the sidecar uses those of EMQX's pods

fullnameOverride: ""              # the beginning of all names; "": from the name of the release
adminSecret: ""                   # a Secret with the key token, for changes and for lists of clients; "": the chart makes one
restartOnChange: false            # true: a changed config replaces edges and agents, and all clients reconnect; false: they reload it

# How edges find EMQX's pods, and sidecars the hook servers. kubernetes watches the API, with a Role that the chart creates.
# dns creates no Role. It needs headless Services, notices changes later, and cannot drain a pod that terminates.
discovery: kubernetes

emqx:
  # A Service with all nodes that take clients; not used with agents. With EMQX's operator, use NAME-listeners: its NAME-headless
  # lacks the replicants. A name with dots is looked up in the DNS.
  service: emqx-headless
  namespace: ""                   # of that Service; "": the release's
  ports: {emqx: 1883, emqx-ws: 8083} # for each upstream, the port of a listener with proxy_protocol = true

# With gossip, edges share drains, health and session tickets. Agents need it.
gossip:
  enabled: auto                   # true or false; auto: unless there is only one edge, and neither agents nor a secret
  # A Secret with the key gossip.keys, from `mqedge keygen`. With "", the chart generates a key, which `helm upgrade` keeps.
  # Set it with `helm template` and Argo CD: they would generate a new key each time, and new edges could not reach the others.
  secret: ""
  port: 7946                      # agents open it on their hosts, where MetalLB uses 7946, too
  join: []                        # host:port of members outside this release, which need the same secret
  # The networks of your pods and nodes. Without this key they are the private networks if there are agents or a secret. []: all.
  #allow: [10.0.0.0/8]

edge:
  enabled: true
  replicas: 2                     # null, if an autoscaler sets it
  maxSurge: 1                     # how many new edges start before an old one stops; with 100% all do, and clients move only once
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
    upstreams:                    # without endpoints, dns, kubernetes or gossip, they use emqx.service or the agents
      emqx:
        send_proxy: v2
        health:
          active: {type: emqx}
          delivery: {}            # avoids a node outside its cluster; null above 30 nodes. README.md adds a login, if EMQX needs one
      emqx-ws:
        send_proxy: v2
        health:
          active: {type: emqx}
          delivery: {}
  drain:
    delaySeconds: 20              # accept clients until the load balancer has noticed that the pod stops
    overSeconds: 60               # then disconnect them evenly. Terminating EMQX pods are drained as slowly, so their preStop must be longer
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
  workload: ""                    # the name of that StatefulSet or Deployment, for the commands that Helm prints
  # That of EMQX's pods, which the chart allows to watch the hook servers. "": default, or in `helm upgrade` that of the pods with the sidecar.
  serviceAccount: ""
  emqxContainer: emqx
  runAsUser: 65532                # null: the user of EMQX's pods, who must not be root
  port: 9000                      # where EMQX calls the sidecar
  hookServer:
    service: hookserver           # their Service; a name with dots is looked up in the DNS
    namespace: ""                 # of that Service; "": the release's
    container: ""                 # or the name of a sidecar in EMQX's pods
    port: 9000                    # of the pods
  secrets: {}
  config:
    upstreams:
      hooks:
        balance: hash
        health: {active: {type: grpc}}
        exhook:
          # What your hook servers register. Without this list, an EMQX node that starts before them accepts every client.
          # Remove each hook that no server registers. A leftover client.authenticate can refuse every login on EMQX 5.0 to 5.8.
          # While one server is away, any leftover can fail, and so deny logins, subscriptions or messages.
          hooks: [{name: client.authenticate}, {name: client.authorize}, {name: message.publish}]
  resources:
    requests: {cpu: 50m, memory: 48Mi}
    limits: {memory: 256Mi}
  env: []

networkPolicy:
  enabled: true
  adminFrom:                      # who may read the edges' metrics and status; []: nobody
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}

podMonitor:                       # for the Prometheus operator
  enabled: false
  labels: {}
  interval: 15s
