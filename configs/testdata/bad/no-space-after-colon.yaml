listeners:
  mqtt:
    bind:0.0.0.0:1884 # the parser fails two lines later

    upstream: emqx
upstreams:
  emqx: {endpoints: [{address: "10.0.0.11:1883"}]}
