# yaml-language-server: $schema=mqedge.schema.json

# Every key of mqedge, with its default. Only listeners and upstreams are required.
# A key directly after a # is off unless you write it.
#
# ${VAR}, ${VAR:-default} and ${file:/path} work in every value except access_log.format. $${ is a literal ${.
# Relative paths start from the folder of this file. Durations are 5s or 1m30s, sizes 64KiB or 1MiB.
# `mqedge check FILE` finds all mistakes at once. `mqedge check --print FILE` shows a file with its defaults.

# The program's own messages, on stderr.
log:
  level: info                       # The lowest level that is logged. debug also logs every refused connection.
  format: text                      # text (logfmt) or json.
  # Also sends the messages to a syslog server.
  #syslog:
    #address: udp://127.0.0.1:514   # The server. The default port is 514. The local socket is usually /dev/log.
    #facility: daemon               # The category by which the server sorts lines.
    #tag: mqedge                    # The program's name in each line.
    #format: rfc5424                # The local sockets of journald and rsyslog expect rfc3164.

# One line for each connection or HTTP request, when it ends.
access_log:
  path: "-"                         # "-" is stdout, "" is none. A file or named pipe is appended to, and reopened on SIGUSR1.
  # json, nginx (the default of its stream module), or a template like nginx's log_format with $remote_addr $remote_port
  # $proxy_protocol_addr $forwarded_addr $time_local $time_iso8601 $protocol $status $bytes_sent $bytes_received $session_time
  # $upstream_addr $upstream_bytes_sent $upstream_bytes_received $upstream_connect_time $endpoint_name $listener $ssl_protocol
  # $ssl_cipher $ssl_server_name $ssl_client_s_dn_cn $mqtt_client_id $mqtt_username $mqtt_version $mqtt_keepalive $connack_code
  # $reason $error, and for HTTP $request_method $host $uri $server_protocol $upstream_header_time.
  format: json
  # Sends the lines to a syslog server instead of path.
  #syslog:
    #address: udp://127.0.0.1:514   # The server. The default port is 514. The local socket is usually /dev/log.
    #facility: daemon               # The category by which the server sorts lines.
    #tag: mqedge                    # The program's name in each line.
    #format: rfc5424                # The local sockets of journald and rsyslog expect rfc3164.

# Dashboard, metrics, health and commands over HTTP.
admin:
  bind: 127.0.0.1:9901              # "" turns it off.
  token_file: ""                    # Unless bind is a loopback address, calls that change something need this token.

# What happens on SIGTERM and SIGINT.
drain:
  # How long clients are still accepted while /readyz answers 503, so that load balancers can react.
  delay: 0s
  over: 30s                         # Connections are closed evenly over this time, also those of a drained endpoint.
  deadline: 60s                     # The rest is cut off this long after the delay. At least as long as over.
  # Whether MQTT 5 clients get a DISCONNECT packet when they are moved, or when mqedge stops. Some libraries do not connect again after it.
  send_disconnect: false

# Keeps drains, shares and bans over a restart. "" is a file in $STATE_DIRECTORY, which systemd sets, or else one next to
# gossip.state_file, or else none.
state_file: ""

# Reloads this file by itself once a change to it has been stable for 2s. If the file is invalid, the running configuration stays.
auto_reload: false

# Where clients connect. Logs, metrics and reloads use the name that you choose. Only an agent has no listener.
listeners:
  mqtts:
    # 0.0.0.0:8884 is every IPv4 address. "[::]:8884" and ":8884" are IPv4 and IPv6. Port 0 is any free port.
    bind: 0.0.0.0:8884
    freebind: false                 # Listens even if the host does not have the address yet, as a standby with keepalived must. Linux only.
    # mqtt checks CONNECT before it picks an endpoint. mqtt_ws does the same over WebSocket. tcp relays everything. grpc
    # balances calls; idle_timeout and send_proxy do not apply, and TLS offers h2. http forwards requests. auto serves all
    # except tcp on one port.
    protocol: mqtt
    upstream: emqx                  # Where clients go that take no route. "" refuses them.
    # A client takes the first route whose conditions all match. In texts, * stands for any characters. An empty condition is ignored,
    # with a warning.
    #routes:
      #- upstream: emqx             # Where these clients go. Required without redirect or refuse.
        #protocol: ""               # What the client speaks. Only for protocol auto.
        #source: []                 # The client's real address.
        #source_file: ""            # More values, one a line. Changes apply automatically, unless they are invalid.
        #sni: []                    # The server name in TLS, such as "*.example.com". Also where tcp passes TLS through.
        #sni_file: ""               # Like source_file.
        #client_id: []              # The MQTT client id, such as "gw-*".
        #client_id_file: ""         # Like source_file.
        #username: []               # The MQTT user name, such as "tenant-b/*".
        #username_file: ""          # Like source_file.
        #client_cn: []              # The common name of the verified client certificate, or its tls.identity.
        #client_cn_file: ""         # Like source_file.
        #host: []                   # The host of the HTTP or WebSocket request, without the port.
        #host_file: ""              # Like source_file.
        #path: []                   # The path of the HTTP or WebSocket request. /mqtt also matches /mqtt/x.
        #exact_path: []             # Like path, but /mqtt does not match /mqtt/x. With both keys, one of them is enough.
        #share: 100%                # A part of all client ids, the same on every edge. Shares add up in order.
        #redirect: ""               # https redirects requests to the same URL with https. For http and auto without tls.
        #refuse: false              # Refuses these clients, with the reason no_route.
        #strip_path: false          # Removes the route's path from requests: /emqx/api becomes /api. /emqx is redirected to /emqx/.
        #add_path: ""               # Is put in front of the path of requests, after strip_path.
        #request_headers: {}        # Like the listener's request_headers, to which these are added.
    # Sets headers of HTTP, WebSocket and gRPC requests, such as {X-Real-IP: $remote_addr}. "" removes a header. The client's own
    # values never pass. The variables are $remote_addr $remote_port $server_addr $server_port $scheme $host $http_host $request_uri
    # $proxy_add_x_forwarded_for $ssl_server_name $ssl_protocol $ssl_cipher $ssl_client_verify $ssl_client_s_dn_cn. $$ is a dollar sign.
    request_headers: {}
    # Terminates TLS. Without this section the listener is plain TCP.
    tls:
      # The client's server name (SNI) selects one, or else the first is used. Renewed files are loaded automatically.
      certificates:
        - cert_file: certs/cert.pem # PEM: the server's certificate, then its chain.
          key_file: certs/key.pem   # PEM, not encrypted. Can be the same file.
      # Gets and renews a certificate from an authority such as Let's Encrypt. It must reach port 80, or port 443 with TLS.
      #acme:
        #names: [mqtt.example.com]  # The host names that clients connect to, without wildcards.
        #accept_terms: true         # You agree to the authority's terms of service.
        #email: ""                  # Where the authority reports problems.
        #directory: https://acme-v02.api.letsencrypt.org/directory # The authority's address.
        #ca_file: ""                # PEM: the CAs that verify the authority's address. "" is the system's.
        #challenge: auto            # tls-alpn-01 uses port 443, http-01 port 80. auto uses what the listeners serve.
        #key_type: ecdsa_p256       # The type of the certificate's key.
        # For authorities that require external account binding.
        #external_account:
          #key_id: my-account       # The id from the authority.
          #mac_key: c2VjcmV0        # The key from the authority, in base64url. Prefer ${file:/path}.
        #state_dir: /var/lib/mqedge/acme # Stores keys and certificates. Edges can share it.
      min_version: "1.2"            # "1.0" and "1.1" are insecure. Use them only for old devices.
      max_version: ""               # "" is the newest, TLS 1.3.
      # For TLS 1.2 and older; those of TLS 1.3 are always on. default and an empty list stand for the secure ones.
      cipher_suites: []
      client_auth: none             # none, request or require. request verifies a certificate if the client sends one.
      client_ca_file: ""            # PEM: the CAs that sign client certificates.
      client_crl_file: ""           # PEM or DER: revocation lists, each signed by one of the client CAs.
      client_expiry_grace: 0s       # How long an expired client certificate is still accepted. Insecure.
      # The field of a client certificate that endpoints, routes and logs get as its common name: cn, serial, subject, sha256,
      # san_uri, san_dns or san_email. A client without exactly one usable value is refused. "" is cn, but refuses none.
      identity: ""
      # Protocols in order of preference, such as mqtt. A client that offers only others is refused. One that offers none is
      # accepted.
      alpn: []
      # Lets sessions resume after a restart, and on edges with the same file. Created with mode 0600 if missing. "" keeps the
      # keys in memory.
      ticket_keys_file: ""
      # Limits the rate of handshakes that do not resume a session.
      full_handshakes:
        per_second: 0               # 0 is no limit.
        burst: 0                    # How many pass at once after a pause. 0 is per_second.
        queue: 0                    # How many can wait. Others are closed with the reason handshake_rate.
        wait: 0s                    # The longest wait; 0 is no limit. It does not count towards handshake_timeout.
      legacy: false                 # Accepts SHA-1, RSA key exchange and more, for old devices. Insecure.
    # Expects a PROXY header from the load balancer in front.
    #proxy_protocol:
      #trust: [10.0.0.0/8]          # These peers must send a header. Headers of others are refused.
      #timeout: 15s                 # Time for the whole header.
    redirect: ""                    # https redirects all requests to https. For http without tls and upstream.
    handshake_timeout: 15s          # Time for the TLS handshake. With http and grpc also for the head of a request, or the preface.
    # Closes a connection that is silent in both directions. An MQTT client with a keepalive must send something itself, and has
    # at least 1.5 keepalives for that.
    idle_timeout: 350s
    #allow: []                      # Who may connect, by the client's real address. Without it, everybody. Empty causes a warning.
    # More of allow, one a line, with comment lines. Changes apply to new connections automatically. An invalid or empty file is
    # logged, and the old list stays.
    #allow_file: ""
    deny: []                        # Who may not connect, even if allow has them.
    deny_file: ""                   # More of deny, like allow_file. It may be empty.
    max_connections: 0              # Includes connections in a handshake. 0 is no limit.
    max_connections_queue: 0        # How many clients over max_connections can wait. Others are refused.
    max_connections_wait: 30s       # A client that has waited this long is refused.
    max_connections_per_ip: 0       # 0 is no limit. Behind NAT, many clients share one address.
    unlimited: []                   # Clients that are exempt from max_connections_per_ip and connect_rate.
    # How the kernel detects clients that have disappeared. A reload changes it for new connections only.
    tcp:
      # Probes a client after this much silence, in whole seconds. 0 is never: MQTT has its own keepalive, and devices may pay
      # for packets.
      keepalive: 0s
      # Closes the connection if the client acknowledges no data for this long. A device that only accepts no data stays while it
      # keeps pinging. 0 is the kernel's 15 minutes. Must be longer than keepalive. Linux only.
      user_timeout: 60s
    # Limits connections in a handshake, before CONNECT, or waiting for a rate. Further ones are closed at once. 0 is no limit.
    # auto closes slow clients early if there are too many.
    max_half_open: auto
    # Limits the rate of new connections. The networks of waiting clients take turns.
    connect_rate:
      per_second: 0                 # 0 is no limit.
      burst: 0                      # How many pass at once after a pause. 0 is per_second; the minimum is 1 % of it.
      queue: 0                      # How many can wait. Others are refused.
      wait: 0s                      # A client that has waited this long is refused. 0 is no limit.
    # For the protocols mqtt, mqtt_ws and auto.
    mqtt:
      connect_timeout: 15s          # Time from the end of the handshakes to a complete CONNECT.
      max_connect_size: 64KiB       # A longer CONNECT is refused. It includes the will and the password.
      # Tries another endpoint if one fails before it accepts the client. With false, only if it cannot be reached.
      retry: true
      # client_id, username or both: refuses a client unless that equals the identity of its certificate. "" does not compare.
      match_identity: ""
      # Closes a client after a silence of its keepalive times this, even if the broker would keep it. Without this key, or with 0,
      # the broker decides, and mqedge waits for the longer of 1.5 keepalives and idle_timeout.
      #keepalive_multiplier: 1.5
    # For the protocols mqtt_ws, http and auto.
    websocket:
      trust_forwarded: []           # Load balancers whose X-Forwarded-For or Forwarded names the client. Also for http and grpc.
      health_path: ""               # A path such as /health that answers like /readyz. "" is none.
  # For EMQX's hooks or any other gRPC service. The url in EMQX is http://127.0.0.1:9000.
  #hooks:
    #bind: 127.0.0.1:9000
    #protocol: grpc
    #upstream: hooks

# Where connections go. You choose the names.
upstreams:
  emqx:
    # All methods use the weights. least_conn picks the endpoint with the fewest connections. round_robin takes turns.
    # random_two picks the less loaded of two, which suits several edges. hash gives the same hash_key the same endpoint on
    # every edge.
    balance: least_conn
    # For hash. A client without this value is hashed by its address. source_ip and sni can come from a trusted PROXY header.
    hash_key: client_id
    hash_metadata: ""               # For hash with gRPC calls that are not hooks: the metadata key to hash.
    # The :authority of gRPC calls and checks, as host or host:port, for endpoints behind an ingress. "" is the endpoint's
    # address, with tls.server_name as its host if that is set.
    authority: ""
    send_proxy: "off"               # Sends the client's address in a PROXY header. EMQX needs proxy_protocol = true.
    # TLS 1.2 or newer to the endpoints. Their certificates are verified. Without this section it is plain TCP.
    #tls:
      #ca_file: ""                  # PEM: the CAs of the endpoints. "" is the system's.
      #cert_file: ""                # PEM: mqedge's client certificate.
      #key_file: ""                 # PEM: the key of cert_file.
      #server_name: ""              # The name to verify. "" is the host in the endpoint's address.
      #legacy: false                # Accepts SHA-1, RSA key exchange and more, for old endpoints. Insecure.
    # Time to connect to one endpoint, with TLS, PROXY header and sending CONNECT. Then the next is tried.
    connect_timeout: 3s
    # Time for an endpoint to answer CONNECT. Then the next is tried. A database or hook server that hangs delays EMQX by up to
    # 25 s.
    connack_timeout: 30s
    websocket_port: 8083            # For protocol auto: the endpoints' WebSocket port. EMQX has 8083, and 8084 with TLS.
    response_timeout: 2m            # For HTTP: time from the end of a request to the head of the answer. 0 is no limit.
    tries: 3                        # How many endpoints are tried for a connection or request. 0 is all.
    # How the kernel detects endpoints that have disappeared.
    tcp:
      keepalive: 30s                # Probes an endpoint after this much silence, in whole seconds. 0 is never.
      # Closes the connection if the endpoint acknowledges or accepts nothing for this long. 0 is the kernel's 15 minutes, or
      # four probes. Must be longer than keepalive. Linux only.
      user_timeout: 60s
    source_addresses: []            # Addresses that connections and health checks come from. Empty lets the kernel choose.
    # Limits new connections to an endpoint that is new or has recovered, while others can take the rest.
    slow_start:
      connects_per_second: 0        # 0 is no slow start.
      for: 0s                       # How long the slow start lasts.
    # After an endpoint has appeared or recovered, disconnects clients of the others until each has its share.
    rebalance:
      disconnects_per_second: 0     # For all endpoints together. 0 is no rebalancing.
      threshold_percent: 10         # How far an endpoint can be above its share before it loses clients.
    # How drains, withdrawals and rebalances move MQTT clients. reconnect disconnects them. live keeps them connected where that is
    # safe, and keeps each client's CONNECT, with its password, in memory. The endpoints must be nodes of one EMQX cluster.
    move: reconnect
    # The servers. Required without gossip, dns and kubernetes.
    endpoints:
      - address: 127.0.0.1:1883     # A host name is resolved again after a second, or if none of its addresses works.
        name: ""                    # A name such as node2. Commands and the API accept it instead of the address.
        weight: 1                   # Weight 2 gets twice as many connections as weight 1.
        max_connections: 0          # 0 is no limit. If all endpoints are full, clients are refused with no_endpoint.
        backup: false               # A backup is used only if no other endpoint is available.
        check_port: 0               # Replaces health.active.port for this endpoint, as for several nodes on one host.
    gossip: ""                      # Also uses the endpoints announced for this service. Needs the gossip section.
    # Also uses the endpoints in the DNS. An empty or failed answer changes nothing. Settings in endpoints take precedence.
    #dns:
      #name: emqx.example.com       # The name to look up. "" is none.
      #port: 1883                   # The port of the endpoints. Required with type a.
      # a uses all IPv4 and IPv6 addresses. srv uses hosts with ports and weights; all but the best priority are backups.
      #type: a
      #interval: 10s                # Time between lookups, varied slightly. While no endpoint works, it is a second.
      #resolver: ""                 # The DNS server. "" is the system's.
    # Also uses the pods of a Kubernetes Service, and drains those that terminate over drain.over. mqedge must run in a pod whose
    # service account may list and watch EndpointSlices.
    #kubernetes:
      #service: emqx-headless       # The name of the Service. "" is none.
      #port: mqtt                   # The name of a port of the Service, or the pods' port number. "" is the Service's only port.
      #namespace: ""                # The namespace of the Service. "" is that of mqedge's pod.
    # How mqedge finds out which endpoints work.
    health:
      # Regular checks of each endpoint.
      active:
        # tcp connects. mqtt connects as a client, pings and disconnects. http sends a GET and expects 200 to 399. emqx asks the
        # node's API whether it accepts clients. grpc asks grpc.health.v1.
        type: none
        interval: 5s                # Time between checks of an endpoint, varied by 10 %.
        timeout: 2s                 # Time for one check.
        rise: 2                     # After this many successes in a row an endpoint is up.
        fall: 3                     # After this many failures in a row an endpoint is down.
        # Another port of the endpoint's host. 0 is its own, and 18083 for emqx. tcp and mqtt use the upstream's PROXY header
        # and TLS there, http and emqx plain HTTP.
        port: 0
        path: ""                    # "" is / for http, and the path of availability_check for emqx.
        username: ""                # For mqtt. Optional, because an endpoint that refuses the check counts as working.
        password: ""                # For mqtt. ${file:/path} keeps it out of this file.
        authorization: ""           # The Authorization header for http and emqx, such as "Basic a2V5OnNlY3JldA==".
      # Health as seen by the clients' connections.
      passive:
        max_fails: 3                # This many failures within fail_timeout eject an endpoint. 0 is never.
        fail_timeout: 10s           # How long failures count, and how often an ejected endpoint is checked.
      on_down: keep                 # If a check takes an endpoint down, close disconnects its clients over drain.over.
      # An EMQX node that lacks its client.authenticate or client.authorize hook accepts everybody. With avoid it gets new clients only
      # if no other node works, with refuse never, and with use like any other node. Its connected clients always stay.
      without_hooks: avoid
  # Hook servers, which EMQX calls providers.
  #hooks:
    #balance: hash                  # A client's hooks stay on one provider.
    #endpoints:
      #- address: 127.0.0.1:9001
    # Treats gRPC calls as EMQX's hooks, even if the section is empty.
    #exhook:
      # Hooks that EMQX is told to call even if no provider is up. Those that no provider registers are answered with IGNORE.
      #hooks:
        #- name: client.authenticate # The name that providers use for EMQX 5.
          #topics: []               # Topic filters for message hooks. Empty is every topic.
      # Keeps the hooks and the known EMQX nodes over a restart, without passwords. Each upstream needs its own, in a writable
      # folder.
      #state_file: ""
      #timeout: 0s                  # Time for a call. 0 is EMQX's timeout minus a tenth, at most minus 250 ms.
      # How many other providers are tried if client.authenticate or client.authorize fails. A call that a provider has not
      # processed is always sent again, and does not count.
      #retries: 1
      # A call counts as not processed if the provider sends GOAWAY and then answers only CANCELLED, as grpcio does when it
      # stops. Turn it off if your handlers can answer CANCELLED themselves and a message must never arrive twice.
      #retry_cancelled: true
      # Also asks a second provider to authenticate or authorize after this time. 200ms is a good value. 0 is never.
      #hedge_after: 0s
      # The answer if no provider answers in time. error leaves it to EMQX's failed_action.
      #on_failure:
        #client.authenticate: error # Whether the client may connect.
        #client.authorize: error    # Whether the client may publish or subscribe.
        #message.ingress: error     # Whether EMQX 6.3 or later accepts the message.
        #message.publish: error     # Only deny stops the message.
      #early_ack: []                # Hooks that are acknowledged at once and delivered later, in order for each client.
      # How many notifications can wait, within 64 MiB or twice max_message_size. Others are dropped and counted.
      #early_ack_queue: 65536
      # The protocol version for providers. "" is that of EMQX, which uses v3 from 5.9 on. v1 of EMQX 4 is not converted.
      #call_as: ""
      # Limits concurrent calls to a provider by class, so that messages cannot block logins. Up to 16,384 more of each class
      # wait, and get on_failure when their time is up.
      #in_flight:
        #deciding: 1024             # client.authenticate and client.authorize.
        #publish: 512               # message.publish and message.ingress.
        #notifying: 512             # All other hooks.
      # Limits requests and answers, with the payload. Larger ones get on_failure. Most gRPC libraries have their own limit of 4
      # MiB.
      #max_message_size: 4MiB

# Makes this process a member of a gossip cluster, unless all keys have their defaults. An agent is a member that only
# announces.
#gossip:
  #name: ""                         # The name of this member. "" is the host name. The start time is appended.
  #bind: 0.0.0.0:7946               # For both TCP and UDP.
  #advertise: ""                    # Where other members reach this one. "" is bind, or the address on the route to them.
  #join: []                         # Two or three members. Names are resolved for every attempt.
  # Keys from mqedge keygen, one a line. The first encrypts, all decrypt. A reload reads them again. Required unless bind is a
  # loopback address.
  #key_file: gossip.keys
  #label: mqedge                    # Separates clusters that share a network and a key.
  #allow: []                        # Where members and announced endpoints must be. Without it, anywhere. Empty causes a warning.
  #state_file: ""                   # Keeps the known endpoints over a restart. "" is none.
  # What edges share besides endpoints: commands such as drain and kick --for, health reports, keys of session tickets, and
  # certificates of tls.acme with their keys.
  #share: [drains, health, tickets, certificates]
  # The services of this host.
  #announce:
    #- service: emqx                # The name that edges have in upstreams.NAME.gossip.
      #address: ":1883"             # Without a host, it is the address at which others reach this host.
      #name: ""                     # The endpoint's name, such as node2.
      #weight: 1                    # The endpoint's weight.
      #tags: {}                     # Notes for people, such as zone: b.
      #send_proxy: ""               # What the server expects. The check uses it, and edges that differ warn. "" is unknown.
      # The endpoint is announced after its first successful check, and from then on with its state: up, draining or down.
      #check:
        #type: none                 # Like health.active.type, over plain TCP. none announces it at once.
        #interval: 5s               # Time between checks.
        #timeout: 2s                # Time for one check.
        #rise: 2                    # After this many successes in a row it is up again.
        #fall: 3                    # After this many failures in a row it is down.
        #port: 0                    # Another port of the host. 0 is that of the address, and 18083 for emqx.
        #path: ""                   # For http and emqx.
        #username: ""               # For mqtt.
        #password: ""               # For mqtt.
        #authorization: ""          # For http and emqx.
  # Announces this host's containers by their mqedge.* labels. {} is enough.
  #docker:
    # The Engine's socket: a path, unix://PATH, or tcp://HOST:PORT of a proxy. ${DOCKER_HOST:-/var/run/docker.sock} uses the
    # environment. "" turns it off.
    #socket: /var/run/docker.sock
    #host: ""                       # The IP address for the host's ports. "" is the one at which others reach this host.
