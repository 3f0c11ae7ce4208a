# mqedge accepts texts without quotes, so the chart must accept them, too.
edge:
  config:
    listeners:
      mqtts: {tls: {min_version: 1.3}, tcp: {keepalive: 0}}
    upstreams:
      emqx: {endpoints: [{address: "10.0.0.1:1883", name: 1}]}
