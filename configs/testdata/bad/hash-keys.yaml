listeners:
  plain: {bind: "0.0.0.0:5000", upstream: by-id, protocol: tcp}
  mqtt: {bind: "0.0.0.0:1883", upstream: by-name}
upstreams:
  by-id: {balance: hash, endpoints: [{address: 10.0.0.1:5000}, {address: 10.0.0.2:5000}]}
  by-name: {balance: hash, hash_key: sni, endpoints: [{address: 10.0.0.1:1883}]}
  useless: {hash_key: username, endpoints: [{address: 10.0.0.1:1883}]}
  wrong: {balance: ip_hash, hash_key: clientid, endpoints: [{address: 10.0.0.1:1883}]}
  paced: {balance: first, hash_strict: true, slow_start: {connects_per_second: 5, for: 10s}, endpoints: [{address: 10.0.0.1:1883}]}
