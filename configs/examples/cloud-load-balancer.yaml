# yaml-language-server: $schema=../mqedge.schema.json
# mqedge behind a cloud load balancer that forwards TCP and sends a PROXY header, such as an AWS NLB with proxy protocol v2 enabled
# on its target group. mqedge takes the real client IP from the header and passes it on to EMQX.
#
# What to change: the certificate files, the endpoints, and trust, which must list the subnets that the load balancer connects from.
# Trusted peers must send a header, and other peers are refused if they send one. So turn off an NLB's client IP preservation.
# docs/guides/load-balancer.md lists the settings of the load balancer.
#
# On EMQX 5 and later: listeners.tcp.default.proxy_protocol = true

admin:
  bind: 0.0.0.0:9901                # for metrics, and for a health check without a PROXY header: HTTP, /readyz
  token_file: certs/admin-token     # without it, API calls that change something are refused
  protect_reads: true               # reading needs the token too; /readyz stays open

drain:
  delay: 20s                        # time for the load balancer to see that /readyz returns 503
  over: 60s
  deadline: 90s

listeners:
  mqtts:
    bind: "[::]:8883"
    upstream: emqx
    tls:
      certificates:
        - {cert_file: certs/cert.pem, key_file: certs/key.pem}
    proxy_protocol:
      trust: &balancers [10.0.0.0/20, 10.0.16.0/20]
    idle_timeout: 340s              # for clients without keepalive: less than the 350 s after which an NLB drops idle connections
  # An NLB sends the header in its health checks too, which the admin address would reject. Point them here: HTTP, port 8080, /readyz.
  health:
    bind: "[::]:8080"
    protocol: http
    redirect: https                 # for all other paths, so that this listener needs no upstream
    websocket: {health_path: /readyz}
    proxy_protocol:
      trust: *balancers

upstreams:
  emqx:
    send_proxy: v2
    health:
      active: {type: mqtt}
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes); add username and password if EMQX needs them
    move: live                      # many devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    endpoints:
      - {address: 10.0.32.11:1883, node: node1}
      - {address: 10.0.32.12:1883, node: node2}
      - {address: 10.0.32.13:1883, node: node3}
