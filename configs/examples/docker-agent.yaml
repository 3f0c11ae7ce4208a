# yaml-language-server: $schema=../mqedge.schema.json
# Service discovery with an agent on each Docker host. The agent announces every container with the label mqedge.service to the edges, for
# as long as the container runs:
#
#   docker run -d --network host --ulimit nofile=524288 --label mqedge.service=emqx \
#     -e EMQX_LISTENERS__TCP__DEFAULT__BIND=21871 … emqx/emqx:5.8.9
#
# The agent reads EMQX's port from that variable. Other containers need the label mqedge.port.
# docs/guides/docker.md has the whole command, and docs/reference/discovery.md lists all labels.
#
# What to change: join and allow. Create the key once with mqedge keygen, and copy it to every host. mqedge must be able to read the
# Docker socket: add its user to the group docker, or point socket at a read-only socket proxy.

gossip:
  key_file: gossip.keys
  join: [10.0.0.1:7946, 10.0.0.2:7946]        # the edges
  allow: [10.0.0.0/8]                         # the network of the members and the containers
  docker: {socket: "${DOCKER_HOST:-/var/run/docker.sock}"}
