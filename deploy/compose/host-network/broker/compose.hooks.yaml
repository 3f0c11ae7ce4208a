# Adds a sidecar for EMQX's hooks. To use it, write COMPOSE_FILE=compose.yaml:compose.hooks.yaml into .env.

services:
  emqx1: &node
    environment:
      EMQX_EXHOOK__SERVERS__1__NAME: hooks
      EMQX_EXHOOK__SERVERS__1__URL: http://127.0.0.1:9000
      EMQX_EXHOOK__SERVERS__1__REQUEST_TIMEOUT: 5s
      EMQX_EXHOOK__SERVERS__1__FAILED_ACTION: deny
      EMQX_EXHOOK__SERVERS__1__AUTO_RECONNECT: 2s
      # If the hooks authenticate all clients, add these two, or a node without its hooks accepts every password. They replace
      # EMQX's own first authenticator, and lock out whoever the hooks do not accept.
      #EMQX_AUTHENTICATION__1__MECHANISM: scram
      #EMQX_AUTHENTICATION__1__BACKEND: built_in_database
    depends_on: [hooks]
  emqx2: *node

  hooks: &hooks
    image: mqedge:latest
    network_mode: host
    restart: always
    volumes:
      - ./hooks:/etc/mqedge:ro
      - hooks:/var/lib/mqedge
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 75s

  hooks-spare: # serves only while the sidecar is replaced; see README.md
    <<: *hooks
    profiles: [spare]

volumes:
  hooks: {}
