# Gossip both ways, and EMQX on the hosts instead of pods; which network those are in, the policy cannot know: see gossip.allow.
- op: add
  path: /spec/ingress/-
  value:
    ports:
      - {port: 7946, protocol: TCP}
      - {port: 7946, protocol: UDP}
- op: replace
  path: /spec/egress/1
  value:
    ports:
      - {port: 1883}
      - {port: 8083}
      - {port: 18083}
      - {port: 7946, protocol: TCP}
      - {port: 7946, protocol: UDP}
# These edges do not use the API server.
- op: remove
  path: /spec/egress/2
