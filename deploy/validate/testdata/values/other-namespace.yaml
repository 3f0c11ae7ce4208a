emqx: {service: emqx-listeners, namespace: brokers}
edge: {podSpec: {serviceAccountName: own}}
