apiVersion: v2
name: mqedge
description: The edge of an EMQX cluster. It terminates TLS, and balances MQTT connections and ExHook calls.
type: application
version: 0.0.0
appVersion: "latest"
home: https://github.com/mqedge/mqedge
keywords: [mqtt, emqx, exhook, load-balancer, tls]
