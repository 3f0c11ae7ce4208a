listeners:
  mqtt:
    bind: 0.0.0.0:1884
    upstream: emqx
