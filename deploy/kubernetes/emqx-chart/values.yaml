# Values for EMQX's own Helm chart. See ../README.md.
minReadySeconds: 15 # the edges' checks must find a new pod working before the next one is drained
envFromSecret: emqx-dashboard # replaces the default password of the dashboard
emqxConfig:
  EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL: "true"
  EMQX_LISTENERS__WS__DEFAULT__PROXY_PROTOCOL: "true"
