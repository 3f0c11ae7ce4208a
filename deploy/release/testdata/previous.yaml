# The configuration of a site that upgrades. It has only keys that the first release knows, unlike the file in today's packages.
# The tests uncomment the second listener.
listeners:
  mqtt: {bind: "127.0.0.1:1884", upstream: emqx}
  #mqtts:
  #  bind: 0.0.0.0:8884
  #  upstream: emqx
  #  tls: {certificates: [{cert_file: /etc/mqedge/cert.pem, key_file: /etc/mqedge/key.pem}]}

upstreams:
  emqx:
    send_proxy: v2
    health: {active: {type: mqtt}}
    endpoints: [{address: "127.0.0.1:1883"}]
