# EMQX's hooks, in addition: docker compose -f compose.yaml -f compose.hooks.yaml up -d --scale hookserver=2
# Each EMQX node calls mqedge-hooks, and that spreads the calls over the containers of hookserver.

x-hooks: &hooks
  EMQX_EXHOOK__SERVERS__1__NAME: hooks
  EMQX_EXHOOK__SERVERS__1__URL: http://mqedge-hooks:9000
  EMQX_EXHOOK__SERVERS__1__REQUEST_TIMEOUT: 5s
  EMQX_EXHOOK__SERVERS__1__FAILED_ACTION: deny
  EMQX_EXHOOK__SERVERS__1__AUTO_RECONNECT: 2s
  # If the hooks authenticate all clients, add these two, or a node without its hooks accepts every password. They replace
  # EMQX's own first authenticator, and lock out whoever the hooks do not accept.
  #EMQX_AUTHENTICATION__1__MECHANISM: scram
  #EMQX_AUTHENTICATION__1__BACKEND: built_in_database

services:
  emqx1: &node
    environment: *hooks
    depends_on: [mqedge-hooks]
  emqx2: *node
  emqx3: *node

  mqedge-hooks:
    image: mqedge:latest
    restart: unless-stopped
    volumes:
      - ./hooks:/etc/mqedge:ro
      - mqedge-hooks:/var/lib/mqedge
    networks: [emqx]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

  hookserver:
    image: ${HOOKSERVER_IMAGE:?the image of your hook server, which listens on 9000}
    restart: unless-stopped
    networks: [emqx]

volumes:
  mqedge-hooks: {}
