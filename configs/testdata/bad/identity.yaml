listeners:
  field:
    bind: 0.0.0.0:8001
    upstream: emqx
    tls: {certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}], client_auth: require, client_ca_file: certs/devices-ca.pem, identity: san}
  unasked:
    bind: 0.0.0.0:8002
    upstream: emqx
    tls: {certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}], identity: serial}
    mqtt: {match_identity: client_id}
  optional:
    bind: 0.0.0.0:8003
    upstream: emqx
    tls: {certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}], client_auth: request, client_ca_file: certs/devices-ca.pem, identity: serial}
upstreams: {emqx: {endpoints: [{address: 10.0.0.1:1883}]}}
