listeners:
  front:
    bind: 127.0.0.1:8080
    protocol: auto
    routes:
      - {client_id: "gw-*", upstream: gateways}
      - {path: /mqtt, upstream: browsers}
      - {path: /dashboard, upstream: browsers}
      - {refuse: true}
upstreams:
  gateways: {endpoints: [{address: 10.0.0.1:1883}], websocket_port: 8083}
  browsers: {endpoints: [{address: 10.0.0.2:8083}]}
