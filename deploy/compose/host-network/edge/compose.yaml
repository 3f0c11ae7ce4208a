# An edge: TLS on 8884, in front of whatever EMQX the agents announce. It may run on a host of its own or beside EMQX. On the host's
# network, because Docker's port mapping costs a copy of each byte and may hide the addresses of clients.

services:
  mqedge: &mqedge
    image: mqedge:latest
    network_mode: host
    restart: always
    environment:
      HOST_IP: ${HOST_IP:?the address of this host that others use}
      EDGES: ${EDGES:?host:port of an edge, or a name that resolves to all of them, such as edges.example.internal:7946}
    volumes:
      - ./mqedge:/etc/mqedge:ro
      - ./certs:/certs:ro # the folder: renewed files are noticed
      - state:/var/lib/mqedge
    secrets: [gossip.keys]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: {soft: 1048576, hard: 1048576}
    stop_grace_period: 75s # drain.delay + drain.deadline + 11 s, and a little

  spare: # serves only while mqedge is replaced; see README.md
    <<: *mqedge
    profiles: [spare]

secrets:
  gossip.keys: {file: ./gossip.keys}

volumes:
  state: {}
