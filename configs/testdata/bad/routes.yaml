listeners:
  mqtt:
    bind: 0.0.0.0:1883
    routes:
      - {sni: a.example.com, upstream: emqx}
      - {client_cn: "meter-*", upstream: emqx}
      - {path: /mqtt, host: example.com, upstream: emqx}
      - {client_id: "gw-*", upstream: emqy}
      - {client_id_file: certs/none, source_file: certs/garbage.pem, upstream: emqx}
      - {source: 10.0.0.0/8}
      - {share: 60%, upstream: emqx}
      - {share: 50%, upstream: emqx}
      - {share: 60%, username: ann, upstream: emqx}
      - {share: 5, upstream: emqx}
      - {share: five, upstream: emqx}
      - {share: 101%, upstream: emqx}
  web:
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    routes:
      - {path: "/mqtt?x=1", host: "https://example.com", upstream: emqx}
      - {path: /my%20dir, refuse: true}
  nowhere:
    bind: 0.0.0.0:1884
    routes: []
upstreams:
  emqx: {endpoints: [{address: "10.0.0.1:1883"}]}
