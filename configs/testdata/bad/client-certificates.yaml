listeners:
  require:
    bind: 0.0.0.0:8001
    upstream: emqx
    tls: &tls {certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}], client_auth: require}
  request: {bind: 0.0.0.0:8002, upstream: emqx, tls: {<<: *tls, client_auth: request}}
  unused-ca: {bind: 0.0.0.0:8003, upstream: emqx, tls: {<<: *tls, client_auth: none, client_ca_file: certs/devices-ca.pem}}
  stranger: {bind: 0.0.0.0:8004, upstream: emqx, tls: {<<: *tls, client_ca_file: certs/devices-ca.pem, client_crl_file: certs/stranger-crl.pem}}
  old: {bind: 0.0.0.0:8005, upstream: emqx, tls: {<<: *tls, client_ca_file: certs/devices-ca.pem, client_crl_file: certs/old-crl.pem}}
  old-ca: {bind: 0.0.0.0:8006, upstream: emqx, tls: {<<: *tls, client_ca_file: certs/old-ca.pem}}
  broken: {bind: 0.0.0.0:8007, upstream: emqx, tls: {<<: *tls, client_ca_file: certs/garbage.pem, client_crl_file: certs/broken-crl.pem}}
  no-crl: {bind: 0.0.0.0:8008, upstream: emqx, tls: {<<: *tls, client_ca_file: certs/devices-ca.pem, client_crl_file: certs/cert.pem}}
  text: {bind: 0.0.0.0:8009, upstream: emqx, tls: {<<: *tls, client_ca_file: certs/devices-ca.pem, client_crl_file: certs/garbage.pem}}
  no-ca: {bind: 0.0.0.0:8010, upstream: emqx, tls: {<<: *tls, client_auth: none, client_crl_file: certs/devices-crl.pem}}
  ca-alone:
    bind: 0.0.0.0:8011
    upstream: emqx
    tls: {certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}], client_ca_file: certs/devices-ca.pem}
upstreams: {emqx: {endpoints: [{address: 10.0.0.1:1883}]}}
