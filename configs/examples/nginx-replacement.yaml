# yaml-language-server: $schema=../mqedge.schema.json
# Replaces an nginx stream block like this one, in front of EMQX instances on the same host:
#
#   stream {
#     upstream mqtt_broker { server 127.0.0.1:21871; … }
#     server {
#       listen 8884 ssl;        proxy_pass mqtt_broker;   proxy_protocol on;   proxy_timeout 350s;
#       ssl_certificate …;      ssl_certificate_key …;    ssl_protocols TLSv1 TLSv1.1 TLSv1.2;
#     }
#   }
#
# What to change: cert_file, key_file and the endpoints. Then stop nginx, or test with another port in bind first.
#
# On EMQX, each listener that is an endpoint needs the same setting as for nginx:
#   EMQX 5 and later    listeners.tcp.default.proxy_protocol = true
#   EMQX 4 and before   listener.tcp.external.proxy_protocol = on
#
# The endpoints' ports are below Linux's ephemeral ports (ip_local_port_range, by default 32768 to 60999), so that no outgoing connection
# of this host can occupy one of them when EMQX starts.

access_log:
  path: "-"                         # or /var/log/mqedge/access.log; reopened on SIGUSR1, as nginx does
  format: >-                        # nginx's log_format, unchanged
    $proxy_protocol_addr - $remote_addr [$time_local]
    $protocol $status $bytes_sent $bytes_received
    $session_time "$upstream_addr"
    "$upstream_bytes_sent" "$upstream_bytes_received" "$upstream_connect_time"

listeners:
  mqtts:
    bind: 0.0.0.0:8884              # listen 8884 ssl
    protocol: mqtt                  # tcp relays any bytes, as nginx does; mqtt keeps other traffic away from EMQX
    upstream: mqtt_broker           # proxy_pass
    tls:
      certificates:
        - cert_file: certs/cert.pem # ssl_certificate
          key_file: certs/key.pem   # ssl_certificate_key
      min_version: "1.0"            # ssl_protocols TLSv1 …; set "1.2" as soon as no device needs an older version
    idle_timeout: 350s              # proxy_timeout; a client with a keepalive gets at least 1.5 times its keepalive

upstreams:
  mqtt_broker:
    balance: round_robin            # nginx's default; least_conn evens out the load after an EMQX node restarts
    send_proxy: v1                  # proxy_protocol on
    connect_timeout: 60s            # nginx's default of proxy_connect_timeout; 3s finds a dead host sooner
    tries: 0                        # proxy_next_upstream on: try all endpoints
    health:
      passive: {max_fails: 1, fail_timeout: 10s}   # nginx's defaults
      #active: {type: mqtt}         # the three keys that nginx lacks are recommended: see docs/start/production.md
      #delivery: {}                 # up to 30 nodes
    #move: live                     # `mqedge init --from FILE --live-moves` tests your EMQX, and adds this key and live_move
    endpoints:                      # node joins the ports of an instance, so that `mqedge drain emqx2` drains all three
      - {address: 127.0.0.1:21871, node: emqx1}
      - {address: 127.0.0.1:21872, node: emqx2}
      - {address: 127.0.0.1:21873, node: emqx3}
      - {address: 127.0.0.1:21874, node: emqx4}
      - {address: 127.0.0.1:21875, node: emqx5}
      - {address: 127.0.0.1:21881, node: emqx1}
      - {address: 127.0.0.1:21891, node: emqx1}
      - {address: 127.0.0.1:21882, node: emqx2}
      - {address: 127.0.0.1:21892, node: emqx2}
      - {address: 127.0.0.1:21883, node: emqx3}
      - {address: 127.0.0.1:21893, node: emqx3}
      - {address: 127.0.0.1:21884, node: emqx4}
      - {address: 127.0.0.1:21894, node: emqx4}
      - {address: 127.0.0.1:21885, node: emqx5}
      - {address: 127.0.0.1:21895, node: emqx5}
