gossip: {secret: mqedge-gossip, port: 7947}
agent: {enabled: true, config: {log: {format: json}}}
sidecar: {enabled: true}
podMonitor: {enabled: true, labels: {release: prometheus}}
restartOnChange: true
