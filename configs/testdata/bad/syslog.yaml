log:
  syslog: {address: "10.0.0.9:514", facility: local8, tag: my edge}
access_log:
  path: access.log
  syslog: {address: "tls://10.0.0.9", tag: ""}
listeners:
  mqtt: {bind: "127.0.0.1:1884", upstream: emqx}
upstreams:
  emqx: {endpoints: [{address: "10.0.0.11:1883"}]}
