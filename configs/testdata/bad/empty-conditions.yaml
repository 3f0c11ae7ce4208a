listeners:
  web:
    bind: 127.0.0.1:8080
    protocol: auto
    proxy_protocol: {trust: [10.0.0.1]}
    allow: []
    deny: []
    routes:
      - {path: /list, client_cn: [], upstream: app}
      - {path: /text, client_cn: "", upstream: app}
      - {path: /file, client_cn_file: "", upstream: app}
      - {path: /many, protocol: "", source: [], source_file: "", sni: [], host: "", upstream: app}
      - {path: /fine, client_cn: [], client_cn_file: certs/empty, host: a.example, host_file: "", upstream: app}
      - {refuse: true}
  mqtt: {bind: 127.0.0.1:1883, allow_file: "", upstream: emqx}
  fine: {bind: 127.0.0.1:1884, allow: [10.0.0.0/8], allow_file: "", upstream: emqx}
upstreams:
  app: {endpoints: [{address: 10.0.0.2:80}]}
  emqx: {endpoints: [{address: 10.0.0.3:1883}]}
gossip: {bind: 127.0.0.1:7946, allow: [], key_file: gossip.keys}
