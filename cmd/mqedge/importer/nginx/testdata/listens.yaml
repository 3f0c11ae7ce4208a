# Generated from listens.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

admin:
  bind: 127.0.0.1:9902 # 0.0.0.0:9901 is used by the listener from listens.conf:29

listeners:
  mqtt: # listens.conf:9
    bind: '[::]:1883'
    upstream: mqtt

  mqtt_2884: # listens.conf:19
    bind:
      - 0.0.0.0:2884
      - 0.0.0.0:2885
      - 0.0.0.0:2886
      - 10.0.0.5:2883
      - localhost:2883
      - '[2001:db8::5]:2883'
    upstream: mqtt

  mqtt_3883: # listens.conf:26
    bind: 0.0.0.0:3883
    upstream: mqtt

  mqtt_4883: # listens.conf:27
    bind: '[::]:4883'
    upstream: mqtt
    deny: [0.0.0.0/0]

  mqtt_5883: # listens.conf:28
    bind: '[::]:5883'
    upstream: mqtt

  mqtt_9901: # listens.conf:29
    bind: 0.0.0.0:9901
    upstream: mqtt

  mqtts: # listens.conf:11
    bind: '[::]:8883'
    upstream: mqtt
    tls: # listens.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # listens.conf:8
    tcp: {keepalive: 300s}

  mqtts_8884: # listens.conf:13
    bind: 0.0.0.0:8884
    upstream: mqtt
    tls: # listens.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # listens.conf:8
    tcp: {keepalive: 7200s}

upstreams:
  mqtt: # listens.conf:6
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}
