# Generated from sites.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  http: # sites.cfg:21
    bind: 0.0.0.0:8080
    protocol: auto
    routes:
      - {protocol: mqtt_ws, upstream: emqx_ws}
      - {protocol: http, upstream: dashboard}
    idle_timeout: 3600s # sites.cfg:7, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one
    websocket: {trust_forwarded: [10.9.0.0/16]}

  http_8081: # sites.cfg:28
    bind: 0.0.0.0:8081
    protocol: auto
    routes:
      - {path: /admin*, upstream: dashboard}
      - {protocol: mqtt_ws, upstream: emqx_ws}
    idle_timeout: 3600s # sites.cfg:7, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one
    websocket: {trust_forwarded: [10.9.0.0/16]}

  http_8083: # sites.cfg:33
    bind: 0.0.0.0:8083
    protocol: auto
    routes:
      - {protocol: mqtt_ws, upstream: emqx_ws}
      - {protocol: http, path: /admin*, upstream: dashboard}
      - {protocol: http, upstream: shop}
    idle_timeout: 3600s # sites.cfg:7, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one
    websocket: {trust_forwarded: [10.9.0.0/16]}

  https: # sites.cfg:11
    bind: 0.0.0.0:443
    protocol: auto
    routes:
      - {protocol: mqtt_ws, path: /mqtt*, upstream: emqx_ws}
      - {host: shop.example.com, upstream: shop}
      - {protocol: http, source: 10.0.0.0/8, upstream: inside}
      - {protocol: http, upstream: dashboard}
    tls: # sites.cfg:11
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # sites.cfg:11
    idle_timeout: 3600s # sites.cfg:7, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one
    websocket: {health_path: /health}

  https_8082: # sites.cfg:40
    bind: 0.0.0.0:8082
    protocol: auto
    routes:
      - {protocol: mqtt_ws, path: [/mqtt*, /Mqtt*, /mQtt*, /MQtt*, /mqTt*, /MqTt*, /mQTt*, /MQTt*, /mqtT*, /MqtT*, /mQtT*, /MQtT*, /mqTT*, /MqTT*, /mQTT*, /MQTT*], upstream: mosquitto}
      - {path: [/mqtt*, /Mqtt*, /mQtt*, /MQtt*, /mqTt*, /MqTt*, /mQTt*, /MQTt*, /mqtT*, /MqtT*, /mQtT*, /MQtT*, /mqTT*, /MqTT*, /mQTT*, /MQTT*], refuse: true}
      - {protocol: http, upstream: dashboard}
    tls: # sites.cfg:40
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # sites.cfg:40
    idle_timeout: 3600s # sites.cfg:7, for clients without keepalive
    websocket: {trust_forwarded: [10.9.0.0/16]}

upstreams:
  dashboard: # sites.cfg:56
    balance: round_robin
    connect_timeout: 5s # sites.cfg:4
    response_timeout: 60s # sites.cfg:6
    endpoints:
      - {address: 10.0.0.1:18083, name: a}

  emqx_ws: # sites.cfg:47
    balance: hash
    hash_key: source_ip
    hash_strict: true
    connect_timeout: 5s # sites.cfg:4
    endpoints:
      - {address: 10.0.0.1:8083, name: a}
      - {address: 10.0.0.2:8083, name: b}
    health:
      active: {type: tcp, interval: 2s}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  inside: # sites.cfg:54
    balance: round_robin
    connect_timeout: 5s # sites.cfg:4
    response_timeout: 60s # sites.cfg:6
    endpoints:
      - {address: 10.0.0.4:80, name: a}

  mosquitto: # sites.cfg:45
    balance: round_robin
    connect_timeout: 5s # sites.cfg:4
    endpoints:
      - {address: 10.0.0.5:9001, name: a}

  shop: # sites.cfg:51
    balance: round_robin
    connect_timeout: 5s # sites.cfg:4
    response_timeout: 60s # sites.cfg:6
    endpoints:
      - {address: 10.0.0.3:80, name: a}
