listeners:
  mqtt:
    bind: 127.0.0.1:1884
    upstream: a
    routes:
      - {client_id: b, upstream: b}
      - {client_id: c, upstream: c}
upstreams:
  a:
    kubernetes: {service: emqx.iot.svc, port: 70000}
  b:
    kubernetes: {service: emqx, port: MQTT, namespace: my_space}
  c:
    kubernetes: {port: 1883}
