# Generated from njs.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # njs.conf:26
    bind: 0.0.0.0:1883
    upstream: by_script
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  mqtt_1884: # njs.conf:31
    bind: 0.0.0.0:1884
    upstream: by_tenant

  mqtts: # njs.conf:33
    bind: 0.0.0.0:8883
    upstream: by_plus
    tls: # njs.conf:38
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # njs.conf:32
    mqtt: {retry: false} # a client that its broker refuses does not get another one

upstreams:
  by_plus: # njs.conf:19
    balance: hash
    hash_strict: true
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
      - {address: 10.0.0.2:1883}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  by_script: # njs.conf:8
    balance: hash
    hash_strict: true
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
      - {address: 10.0.0.2:1883}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  by_tenant: # njs.conf:14
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
      - {address: 10.0.0.2:1883}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.
