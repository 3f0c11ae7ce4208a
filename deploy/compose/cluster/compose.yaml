# Three EMQX nodes with mqedge in front: what an HAProxy does in EMQX's own compose file, and TLS, real client addresses, and drains.
# README.md has the commands before `docker compose up -d`.

x-emqx: &emqx
  image: emqx/emqx:5.8.9 # from 5.9, a cluster needs EMQX_LICENSE__KEY
  restart: unless-stopped
  environment: &emqx-environment
    EMQX_CLUSTER__DISCOVERY_STRATEGY: static
    EMQX_CLUSTER__STATIC__SEEDS: "[emqx@node1.emqx.local,emqx@node2.emqx.local,emqx@node3.emqx.local]"
    EMQX_NODE__COOKIE: ${EMQX_COOKIE:?a secret word for the cluster}
    EMQX_DASHBOARD__DEFAULT_PASSWORD: >-
      ${EMQX_DASHBOARD__DEFAULT_PASSWORD:?a password for the dashboard of EMQX. To serve other hosts, also set LISTEN_IP as in README.md}
    # Every connection has a PROXY header: no port of EMQX is published, and only mqedge is on its network.
    EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL: "true"
    EMQX_LISTENERS__WS__DEFAULT__PROXY_PROTOCOL: "true"
    EMQX_LISTENERS__SSL__DEFAULT__ENABLE: "false"
    EMQX_LISTENERS__WSS__DEFAULT__ENABLE: "false"
  healthcheck:
    test: [CMD, /opt/emqx/bin/emqx, ctl, status]
    interval: 5s
    timeout: 25s
    retries: 5
  stop_grace_period: 60s
  ulimits: &ulimits
    nofile: {soft: 524288, hard: 524288} # rootless Docker usually refuses more

services:
  emqx1:
    <<: *emqx
    environment: {<<: *emqx-environment, EMQX_NODE__NAME: emqx@node1.emqx.local}
    volumes: ["emqx1:/opt/emqx/data"]
    networks:
      emqx: {aliases: [emqx, node1.emqx.local]} # mqedge asks the DNS for emqx, and is told all three
  emqx2:
    <<: *emqx
    environment: {<<: *emqx-environment, EMQX_NODE__NAME: emqx@node2.emqx.local}
    volumes: ["emqx2:/opt/emqx/data"]
    networks:
      emqx: {aliases: [emqx, node2.emqx.local]}
  emqx3:
    <<: *emqx
    environment: {<<: *emqx-environment, EMQX_NODE__NAME: emqx@node3.emqx.local}
    volumes: ["emqx3:/opt/emqx/data"]
    networks:
      emqx: {aliases: [emqx, node3.emqx.local]}

  mqedge: # starts at once, and is healthy once it has reached a node
    image: mqedge:latest
    restart: unless-stopped
    ports: # a new EMQX admits every device, so only this host can connect until .env has LISTEN_IP
      - "${LISTEN_IP:-127.0.0.1}:1883:1883"
      - "${LISTEN_IP:-127.0.0.1}:8883:8883"
      - "${LISTEN_IP:-127.0.0.1}:8083:8083"
      - "${LISTEN_IP:-127.0.0.1}:8084:8084"
      - "127.0.0.1:18083:18083"
      - "127.0.0.1:9901:9901"
    volumes:
      - ./mqedge:/etc/mqedge:ro # the folder, not the file: an editor that writes a new file would leave the old one mounted
      - ./secrets:/secrets:ro
      - mqedge:/var/lib/mqedge
    environment:
      STATE_DIRECTORY: /var/lib/mqedge # keeps drains, shares and blocks over a restart
    networks: [emqx]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits: *ulimits
    stop_grace_period: 75s # drain.delay + drain.deadline + 11 s, and a little

networks:
  emqx: {}

volumes:
  emqx1: {}
  emqx2: {}
  emqx3: {}
  mqedge: {}
