# A host with EMQX instances on its own network, and an agent that announces them to the edges by their labels. One EMQX more is one
# service more here, and nothing anywhere else.
#
# Every instance has its ports, and a number of its own in the name: the ports between the nodes follow from it.
# `mqedge doctor` on this host finds two that want the same, and those that outgoing connections may take.
#
# A new EMQX admits every device, so it listens on loopback, where no edge uses it, until .env has LISTEN_IP.

x-emqx: &emqx
  image: emqx/emqx:5.8.9 # from 5.9, a cluster needs EMQX_LICENSE__KEY
  network_mode: host
  restart: always
  depends_on: [agent] # `docker compose down` stops the agent last, so it can tell the edges that EMQX stops
  stop_grace_period: 60s
  ulimits:
    nofile: {soft: 524288, hard: 524288} # rootless Docker usually refuses more

x-environment: &environment
  EMQX_NODE__COOKIE: ${EMQX_COOKIE:?a secret word for the cluster}
  EMQX_DASHBOARD__DEFAULT_PASSWORD: >-
    ${EMQX_DASHBOARD__DEFAULT_PASSWORD:?a password for the dashboard of EMQX. To serve other hosts, also set LISTEN_IP as in README.md}
  EMQX_RPC__PORT_DISCOVERY: stateless # else every instance wants 5369
  EMQX_CLUSTER__DISCOVERY_STRATEGY: static
  EMQX_CLUSTER__STATIC__SEEDS: ${EMQX_SEEDS:?such as [emqx1@10.0.0.11,emqx2@10.0.0.11,emqx1@10.0.0.12]}
  EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL: "true" # only the edges may reach these ports: a firewall
  EMQX_LISTENERS__SSL__DEFAULT__ENABLE: "false"
  EMQX_LISTENERS__WS__DEFAULT__ENABLE: "false"
  EMQX_LISTENERS__WSS__DEFAULT__ENABLE: "false"

services:
  emqx1:
    <<: *emqx
    environment:
      <<: *environment
      EMQX_NODE_NAME: emqx1@${HOST_IP:?the address of this host that others use}
      EMQX_LISTENERS__TCP__DEFAULT__BIND: '"${LISTEN_IP:-127.0.0.1}:21871"'
      EMQX_DASHBOARD__LISTENERS__HTTP__BIND: '"127.0.0.1:18083"'
    volumes: ["emqx1:/opt/emqx/data"]
    labels: {mqedge.service: emqx, mqedge.port: "21871", mqedge.check: mqtt}
  emqx2:
    <<: *emqx
    environment:
      <<: *environment
      EMQX_NODE_NAME: emqx2@${HOST_IP}
      EMQX_LISTENERS__TCP__DEFAULT__BIND: '"${LISTEN_IP:-127.0.0.1}:21872"'
      EMQX_DASHBOARD__LISTENERS__HTTP__BIND: '"127.0.0.1:28083"'
    volumes: ["emqx2:/opt/emqx/data"]
    labels: {mqedge.service: emqx, mqedge.port: "21872", mqedge.check: mqtt}

  agent: &agent
    image: mqedge:latest
    network_mode: host
    restart: always
    environment:
      HOST_IP: ${HOST_IP}
      EDGES: ${EDGES:?host:port of an edge, or a name that resolves to all of them, such as edges.example.internal:7946}
    volumes:
      - ./mqedge:/etc/mqedge:ro
      - agent:/var/lib/mqedge
      - /var/run/docker.sock:/var/run/docker.sock:ro
    group_add: ["${DOCKER_GID:?the group of /var/run/docker.sock, as stat -c %g prints it}"]
    secrets: [gossip.keys]
    healthcheck: {test: [CMD, /mqedge, health, --live, --admin, "127.0.0.1:9911"], interval: 10s, timeout: 3s, start_period: 5s}
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s

  agent-spare: # serves only while the agent is replaced; see README.md
    <<: *agent
    profiles: [spare]

secrets:
  gossip.keys: {file: ./gossip.keys}

volumes:
  emqx1: {}
  emqx2: {}
  agent: {}
