# Generated from tcpstream.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log: # tcpstream.conf:26
  path: /var/log/nginx/access.log
  format: >-
    $proxy_protocol_addr - $remote_addr [$time_local] $protocol $status $bytes_sent $bytes_received
    $session_time "$upstream_addr" "$upstream_bytes_sent" "$upstream_bytes_received"
    "$upstream_connect_time"

listeners:
  mqtts: # tcpstream.conf:30
    bind: 0.0.0.0:8884
    upstream: mqtt_broker
    tls: # tcpstream.conf:43
      certificates:
        - {cert_file: /etc/nginx/certs/cert.pem, key_file: /etc/nginx/certs/key.pem}
      min_version: "1.0"
      max_version: "1.2"
      cipher_suites: [default, legacy] # tcpstream.conf:48
    idle_timeout: 350s # for clients without keepalive

upstreams:
  mqtt_broker: # tcpstream.conf:3
    balance: round_robin
    send_proxy: v1
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 127.0.0.1:21871}
      - {address: 127.0.0.1:21872}
      - {address: 127.0.0.1:21873}
      - {address: 127.0.0.1:21874}
      - {address: 127.0.0.1:21875}
      - {address: 127.0.0.1:21881}
      - {address: 127.0.0.1:21891}
      - {address: 127.0.0.1:21882}
      - {address: 127.0.0.1:21892}
      - {address: 127.0.0.1:21883}
      - {address: 127.0.0.1:21893}
      - {address: 127.0.0.1:21884}
      - {address: 127.0.0.1:21894}
      - {address: 127.0.0.1:21885}
      - {address: 127.0.0.1:21895}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.
