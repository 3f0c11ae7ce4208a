listeners:
  mqtt: {bind: 127.0.0.1:1883, upstream: emqx, request_headers: {X-Real-IP: $remote_addr}}
  web:
    bind: 127.0.0.1:8080
    protocol: http
    request_headers: {X-User: $remote_user, Connection: close, Host: "", X-A: "1", X_A: "2"}
    routes:
      - {host: a.example, strip_path: true, upstream: app}
      - {path: "/a*", strip_path: true, upstream: app}
      - {path: /b, add_path: "/c?d", upstream: app}
      - {path: /c, strip_path: true, refuse: true}
upstreams:
  emqx: {endpoints: [{address: 127.0.0.1:11883}]}
  app: {endpoints: [{address: 127.0.0.1:18083}]}
