discovery: dns
sidecar: {enabled: true}
edge: {replicas: 1}
