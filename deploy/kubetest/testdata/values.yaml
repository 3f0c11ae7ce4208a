# What the tests change in the chart's defaults.
edge:
  drain: {delaySeconds: 5, overSeconds: 20} # keeps the rollouts short
  service:
    spec: {type: ClusterIP}
  resources:
    requests: {cpu: 50m}                    # lets everything fit on two cores
sidecar:
  enabled: true
  config:
    upstreams:
      hooks:
        exhook:
          hooks: [{name: client.authenticate}, {name: client.connected}, {name: message.publish}]
