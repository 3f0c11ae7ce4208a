# yaml-language-server: $schema=mqedge.schema.json

# This file lists every key of mqedge with its default. Only listeners and upstreams are required.
# A key that is commented out (#key) is off unless you write it. Its value here is its default, or an example if it has none.
#
# ${VAR}, ${VAR:-default} and ${file:/path} are expanded in every value except access_log.format. Write $${ for a literal ${.
# Relative paths are relative to the directory of this file. Write durations as 5s or 1m30s, and sizes as 64KiB or 1MiB.
# `mqedge check FILE` reports all mistakes at once. `mqedge check --print FILE` prints a file with its defaults filled in.

# mqedge's own log messages, written to stderr.
log:
  level: info                       # The lowest level that is logged. debug also logs every refused connection.
  format: text                      # text (logfmt) or json.
  # Also sends the messages to a syslog server.
  #syslog:
    #address: udp://127.0.0.1:514   # The syslog server. The default port is 514. The local socket is usually /dev/log.
    #facility: daemon               # The syslog facility, used to sort messages.
    #tag: mqedge                    # The program name in each message.
    #format: rfc5424                # The message format. The local sockets of journald and rsyslog expect rfc3164.

# The access log has one line per connection or HTTP request, written when it ends.
access_log:
  # The file or named pipe to append to. SIGUSR1 reopens it for log rotation. "-" is stdout, and "" turns the access log off.
  path: "-"
  # json, nginx (the default of its stream module), or a template like nginx's log_format with $remote_addr $remote_port
  # $proxy_protocol_addr $forwarded_addr $time_local $time_iso8601 $protocol $status $bytes_sent $bytes_received $session_time
  # $upstream_addr $upstream_bytes_sent $upstream_bytes_received $upstream_connect_time $endpoint_name $listener $ssl_protocol
  # $ssl_cipher $ssl_server_name $ssl_client_s_dn_cn $mqtt_client_id $mqtt_username $mqtt_version $mqtt_keepalive $connack_code
  # $disconnect_by $disconnect_code $reason $error, and for HTTP $request_method $host $uri $server_protocol $upstream_header_time.
  # Only templates have $connection $hostname $pid $msec $server_addr $server_port $realip_remote_addr $realip_remote_port
  # $proxy_protocol_port $proxy_protocol_server_addr $proxy_protocol_server_port $ssl_alpn_protocol $ssl_session_reused $ssl_curve
  # $ssl_client_verify $ssl_client_s_dn $ssl_client_i_dn $ssl_client_serial $ssl_client_fingerprint $ssl_client_v_start
  # $ssl_client_v_end $ssl_client_v_remain $ssl_preread_server_name $ssl_preread_protocol $ssl_preread_alpn_protocols
  # $upstream_first_byte_time $upstream_session_time.
  format: json
  # Sends the lines to a syslog server instead of path.
  #syslog:
    #address: udp://127.0.0.1:514   # The syslog server. The default port is 514. The local socket is usually /dev/log.
    #facility: daemon               # The syslog facility, used to sort messages.
    #tag: mqedge                    # The program name in each message.
    #format: rfc5424                # The message format. The local sockets of journald and rsyslog expect rfc3164.

# The HTTP server for the dashboard, metrics, health endpoints and commands such as mqedge status.
admin:
  bind: 127.0.0.1:9901              # The address to listen on. "" turns the admin server off.
  # A file with a secret token, which every API call that changes something must then send, even on loopback. Without a token, changes are
  # possible only if bind is a loopback address.
  token_file: ""
  # Whether reading needs the token too: the API, the dashboard, the metrics and the profiles. /livez and /readyz stay open. If bind is not
  # a loopback address, omitting this key causes a warning.
  protect_reads: false
  # A file with a second token for protect_reads, which allows neither changes nor profiles. Give this one to Prometheus.
  read_token_file: ""

# Controls graceful shutdown and how fast clients are moved. By default, shutdown is quick, to keep restarts short. Make it gradual only
# if another edge serves the clients meanwhile.
drain:
  # How long mqedge keeps accepting clients while /readyz already returns 503, so that load balancers in front can react. Any delay also
  # makes shutdown gradual.
  delay: 0s
  # The time over which a drain spreads its disconnects or live moves. Setting this key, even to 30s, also makes mqedge shut down
  # gradually over this time.
  #over: 30s
  # Connections still open this long after the delay are closed forcibly. It must be at least as long as over. It also limits how long an
  # upgrade waits. If it is above 60s, a quick shutdown waits longer too.
  deadline: 60s
  # Whether MQTT 5 clients get a DISCONNECT packet when they are moved, or when mqedge stops. Some client libraries do not reconnect after
  # one.
  send_disconnect: false

# The file that keeps drains, route shares and blocks across a restart. With "", mqedge uses a file in $STATE_DIRECTORY, which systemd
# sets, or else a file next to gossip.state_file. If neither is set, it keeps no state.
state_file: ""

# Triggers a hot reload once a change to this file has been stable for 2s. If the file is invalid, the running configuration stays in use.
auto_reload: false

# Where clients connect. You choose each listener's name, which identifies it in logs and metrics, and across reloads. At least one listener
# is required, unless this process is an agent (see gossip).
listeners:
  mqtts:
    # The address to listen on. 0.0.0.0:8884 is every IPv4 address. "[::]:8884" and ":8884" are every IPv4 and IPv6 address. Port 0 picks a
    # free port.
    bind: 0.0.0.0:8884
    # Listens even if the host does not have the address yet, as with keepalived's virtual IP on a standby. Linux only.
    freebind: false
    # mqtt reads and validates the CONNECT packet before it picks an endpoint. mqtt_ws does the same for MQTT over WebSocket. tcp relays any
    # bytes. grpc balances each call separately; idle_timeout and send_proxy do not apply to it, and TLS offers h2. http proxies HTTP
    # requests. auto serves all of these except tcp on one port.
    protocol: mqtt
    upstream: emqx                  # The upstream for clients that match no route. "" refuses them.
    # Routes send clients to different upstreams. A client takes the first route whose conditions all match. In names and paths, * matches
    # any characters. An empty condition is ignored, with a warning.
    #routes:
      #- upstream: emqx             # The upstream for matching clients. Required unless the route has redirect or refuse.
        #protocol: ""               # Matches the client's protocol. Only for listeners with protocol auto.
        #source: []                 # Matches the client's real IP address.
        # A file with more values for source, one per line. Changes apply automatically. If it becomes invalid, the previous values stay
        # in use.
        #source_file: ""
        # Matches the TLS server name (SNI), such as "*.example.com". This also works with TLS passthrough (protocol tcp).
        #sni: []
        #sni_file: ""               # A file with more values for sni. It works like source_file.
        #client_id: []              # Matches the MQTT client id, such as "gw-*".
        #client_id_file: ""         # A file with more values for client_id. It works like source_file.
        #username: []               # Matches the MQTT user name, such as "tenant-b/*".
        #username_file: ""          # A file with more values for username. It works like source_file.
        #client_cn: []              # Matches the common name of the verified client certificate, or the field that tls.identity selects.
        #client_cn_file: ""         # A file with more values for client_cn. It works like source_file.
        #host: []                   # Matches the host of the HTTP or WebSocket request, without the port.
        #host_file: ""              # A file with more values for host. It works like source_file.
        #path: []                   # Matches the path of the HTTP or WebSocket request. /mqtt also matches /mqtt/x.
        #exact_path: []             # Like path, but /mqtt does not match /mqtt/x. If a route has both keys, either may match.
        # Matches this percentage of all client ids, as in a canary rollout. Every edge selects the same ids. The shares of successive
        # routes add up, so they select different clients.
        #share: 100%
        # https redirects requests to the same URL with https. Only for listeners with protocol http or auto, and without tls.
        #redirect: ""
        #refuse: false              # Refuses matching clients, with the reason no_route.
        #strip_path: false          # Removes the route's path from requests: /emqx/api becomes /api. /emqx is redirected to /emqx/.
        #add_path: ""               # A prefix added to the request path, after strip_path.
        #request_headers: {}        # Headers to set in addition to the listener's request_headers, in the same form.
    # Sets headers of HTTP, WebSocket and gRPC requests, such as {X-Real-IP: $remote_addr}. "" removes a header. Values that the client
    # sends for these headers are never forwarded. The variables are $remote_addr $remote_port $server_addr $server_port $scheme $host
    # $http_host $request_uri $proxy_add_x_forwarded_for $ssl_server_name $ssl_protocol $ssl_cipher $ssl_client_verify $ssl_client_s_dn_cn.
    # Write $$ for a dollar sign.
    request_headers: {}
    # Enables TLS termination. Without this section, the listener is plain TCP.
    tls:
      # The server certificates. The client's server name (SNI) selects one, and the first is the default. Renewed files are loaded
      # automatically.
      certificates:
        - cert_file: certs/cert.pem # A PEM file with the server's certificate, followed by its chain.
          key_file: certs/key.pem   # A PEM file with the unencrypted private key. It can be the same file as cert_file.
      # Obtains and renews a certificate from an ACME CA such as Let's Encrypt. The CA must be able to reach a listener on port 80, or a TLS
      # listener on port 443.
      #acme:
        #names: [mqtt.example.com]  # The host names that clients connect to, without wildcards.
        #accept_terms: true         # Confirms that you agree to the CA's terms of service.
        #email: ""                  # The address to which the CA reports problems.
        #directory: https://acme-v02.api.letsencrypt.org/directory # The URL of the CA's ACME directory.
        #ca_file: ""                # A PEM file with the CAs that verify the directory URL. "" uses the system's CAs.
        # tls-alpn-01 uses port 443, and http-01 uses port 80. auto uses whichever of these ports the listeners serve.
        #challenge: auto
        #key_type: ecdsa_p256       # The certificate's key type.
        # For CAs that require external account binding (EAB).
        #external_account:
          #key_id: my-account       # The key id that the CA gave you.
          #mac_key: c2VjcmV0        # The MAC key that the CA gave you, in base64url. ${file:/path} keeps it out of this file.
        #state_dir: /var/lib/mqedge/acme # The directory for keys and certificates. Several edges can share it.
      min_version: "1.2"            # The oldest TLS version to accept. "1.0" and "1.1" are insecure: use them only for old devices.
      max_version: ""               # The newest TLS version to accept. "" is TLS 1.3.
      # The cipher suites for TLS 1.2 and older. TLS 1.3 suites are always enabled. An empty list, or the item default, stands for the
      # secure suites. The item legacy stands for the insecure suites with RSA key exchange or with CBC and SHA-256.
      cipher_suites: []
      # The key exchange groups. An empty list allows all that mqedge supports. The post-quantum groups, which have MLKEM in their names, work
      # only in TLS 1.3, so also list a classical group for devices with TLS 1.2 or an older library.
      curves: []
      # Client certificate authentication (mTLS): none, request or require. request verifies a certificate only if the client sends one.
      client_auth: none
      client_ca_file: ""            # A PEM file with the CAs that sign client certificates.
      client_crl_file: ""           # A PEM or DER file with revocation lists (CRLs), each signed by a client CA.
      client_expiry_grace: 0s       # How long a client certificate is still accepted after it has expired. This is insecure.
      # The client certificate field that endpoints, routes and logs get in place of its common name. A client is refused unless its
      # certificate has exactly one usable value in that field. "" uses the common name, and refuses no client because of it.
      identity: ""
      # The ALPN protocols in order of preference, such as mqtt. A client that offers only other protocols is refused, unless the list has
      # the item any. A client that does not use ALPN is accepted.
      alpn: []
      # The maximum amount of data in a TLS record to a client. Lower it for devices with small buffers that cannot ask for a limit.
      max_record_size: 4000
      # Enables TLS session resumption. Turn it off only if devices fail on session tickets, because every connection then needs a full
      # handshake.
      session_tickets: true
      # A file with TLS session ticket keys, for session resumption after a restart and on other edges with the same file. If it is
      # missing, it is created with mode 0600. "" keeps the keys in memory.
      ticket_keys_file: ""
      # Limits the rate of full TLS handshakes, which do not resume a session.
      full_handshakes:
        per_second: 0               # Full handshakes per second. 0 means no limit.
        burst: 0                    # How many handshakes can start at once after a quiet period. 0 uses the value of per_second.
        # How many clients can wait. Further clients are disconnected with the reason handshake_rate. If omitted, it is chosen as for
        # connect_rate.
        #queue: 0
        # How long a client can wait in the queue. 0 means no limit. This time does not count towards handshake_timeout.
        wait: 0s
      legacy: false                 # Accepts SHA-1, RSA key exchange and other outdated features, for old devices. This is insecure.
      # Which code encrypts and decrypts after the handshake. go uses only Go's crypto/tls, which needs more memory, and clients then
      # reconnect in an upgrade or a drain.
      record_layer: mqedge
    # Expects a PROXY protocol header from the load balancers in front of mqedge.
    #proxy_protocol:
      #trust: [10.0.0.0/8]          # These peers must send a PROXY header. Other peers are refused if they send one.
      #timeout: 60s                 # The timeout for receiving the whole header.
    redirect: ""                    # https redirects all requests to https. Use it with protocol http, without tls and upstream.
    redirect_port: 0                # The port that the listener and its routes redirect to. With 0, the URL has no port.
    # The timeout for the TLS handshake. With protocol http or grpc, it also limits the time for a request's headers or the HTTP/2 preface.
    handshake_timeout: 60s
    # Closes a connection that has been idle in both directions for this long. For an MQTT client with a keepalive, only data from the
    # client counts, and the timeout is at least 1.5 times its keepalive.
    idle_timeout: 600s
    # The IP allowlist, matched against the client's real address. Without this key, all clients may connect. An empty list also allows
    # all clients, and causes a warning.
    #allow: []
    # A file with more values for allow, one per line. Changes apply to new connections automatically.
    #allow_file: ""
    deny: []                        # The IP denylist, which takes precedence over allow.
    deny_file: ""                   # A file with more values for deny. It works like allow_file, but may be empty.
    max_connections: 0              # The maximum number of connections, including those in a handshake. 0 means no limit.
    max_connections_queue: 0        # How many clients can wait when max_connections is reached. Further clients are refused.
    max_connections_wait: 30s       # A client that has waited this long in that queue is refused.
    # The maximum number of connections from one address. 0 means no limit. Behind NAT, many clients share one address.
    max_connections_per_ip: 0
    unlimited: []                   # Client addresses exempt from max_connections_per_ip and connect_rate.
    # How the kernel detects dead clients. A reload changes it for new connections only.
    tcp:
      # Sends TCP keepalive probes after a client has been idle for this long, in whole seconds. 0 sends none, because MQTT has its own
      # keepalive and devices may pay for each packet. If omitted, gRPC connections are probed after 30s.
      #keepalive: 0s
      # Closes the connection if sent data stays unacknowledged for this long (TCP_USER_TIMEOUT). With auto, the kernel retransmits data
      # and probes for about 15 minutes, or for gRPC 60s or twice the keepalive. 0 is the same for data, but gives up on probes within
      # about a minute. Any other duration should be longer than keepalive. Linux only.
      user_timeout: auto
    # The maximum number of half-open connections: those that are in a handshake, have not sent CONNECT yet, or wait for a rate limit.
    # Further connections are closed at once. auto and 0 mean no limit.
    max_half_open: auto
    # Rate limiting for new connections. Waiting clients are admitted in turns by network, so that one network cannot hold up the others.
    connect_rate:
      per_second: 0                 # New connections per second. 0 means no limit.
      # How many connections are accepted at once after a quiet period. 0 uses the value of per_second. The minimum is 1% of per_second.
      burst: 0
      # How many clients can wait. Further clients are refused. If omitted, it equals per_second, reduced to keep both rates' queues
      # below half of max_half_open and max_connections.
      #queue: 0
      wait: 0s                      # A client that has waited this long is refused. 0 means no limit.
    # Settings for the protocols mqtt, mqtt_ws and auto.
    mqtt:
      connect_timeout: 60s          # The timeout for receiving the whole CONNECT packet, counted from the end of the handshakes.
      max_connect_size: 64KiB       # A larger CONNECT packet is refused. The size includes the will and the password.
      # Tries another endpoint if one fails before it has accepted the client's CONNECT. With false, another endpoint is tried only if the
      # first cannot be reached.
      retry: true
      # Refuses a client unless its client_id, its username or both equal the identity in its certificate (see tls.identity). "" turns this
      # check off.
      match_identity: ""
      # How mqedge refuses a client that it temporarily cannot serve because of a limit, a shutdown or a lack of endpoints. close only
      # closes the connection, as a plain proxy does. connack sends a CONNACK with the reason first, after which some libraries never
      # reconnect.
      temporary_refusals: close
      # Disconnects a client that has been silent for its keepalive multiplied by this number, even if the broker would keep it. Without
      # this key, or with 0, the broker decides.
      #keepalive_multiplier: 1.5
    # Settings for the protocols mqtt_ws, http and auto.
    websocket:
      # The load balancers whose X-Forwarded-For or Forwarded header is trusted for the client's address. This also applies to the protocols
      # http and grpc.
      trust_forwarded: []
      health_path: ""               # A path such as /health that responds like /readyz, for load balancers. "" turns it off.
      # Ends the WebSocket in mqedge and sends plain MQTT to the upstream, whose endpoints must then be EMQX's TCP ports, such as 1883.
      # WebSocket clients then move live like TCP clients. EMQX applies the authentication, zone and limits of its TCP listener to them,
      # and no longer sees their origin, cookies, headers or path. For the protocols mqtt_ws and auto, on Linux.
      terminate: false
  # A listener for EMQX's hooks or any other gRPC service. In EMQX, set the url of the ExHook server to http://127.0.0.1:9000.
  #hooks:
    #bind: 127.0.0.1:9000
    #protocol: grpc
    #upstream: hooks

# Where connections go. An upstream is a group of backend servers, called endpoints. You choose each upstream's name.
upstreams:
  emqx:
    # The load balancing method. least_conn picks the endpoint with the fewest connections. round_robin uses the endpoints in turn.
    # random_two picks the less loaded of two random endpoints, which suits several edges. hash sends clients with the same hash_key to
    # the same endpoint on every edge (sticky sessions). These methods respect the weights. first uses one endpoint at a time: the first
    # one in the list that works and has not reached its max_connections.
    balance: least_conn
    # The key for balance: hash. A client without this value is hashed on its address. source_net is the /24 network of an IPv4 address,
    # or the /64 network of an IPv6 address. Addresses and sni can come from a trusted PROXY header.
    hash_key: client_id
    # Keeps clients with the same key on one endpoint however many there are, for brokers that are not a cluster. With false, balance hash
    # skips an endpoint that has much more than its share, is in slow start or is slow to accept a connection.
    hash_strict: false
    hash_metadata: ""               # The metadata key that balance hash uses for gRPC calls other than EMQX's hooks.
    # The :authority header of gRPC calls and health checks, as host or host:port, for endpoints behind an ingress. "" uses the endpoint's
    # address, with tls.server_name as the host if that is set.
    authority: ""
    # Sends the real client IP to the endpoint in a PROXY protocol header. EMQX's listener then needs proxy_protocol = true.
    send_proxy: "off"
    # Connects to the endpoints with TLS 1.2 or newer, and verifies their certificates. Without this section, mqedge uses plain TCP.
    #tls:
      #ca_file: ""                  # A PEM file with the CAs that sign the endpoints' certificates. "" uses the system's CAs.
      # A PEM file with the client certificate that mqedge presents to the endpoints (mTLS). It must allow clientAuth.
      #cert_file: ""
      #key_file: ""                 # A PEM file with the private key of cert_file.
      #server_name: ""              # The name to verify in the certificate. "" uses the host of the endpoint's address.
      #legacy: false                # Accepts SHA-1, RSA key exchange and other outdated features, for old endpoints. This is insecure.
      #record_layer: mqedge         # As for a listener. With go, all clients of this upstream reconnect in an upgrade or a drain.
    # The timeout for connecting to one endpoint, including the TLS handshake and sending the PROXY header and CONNECT. When it expires, the
    # next endpoint is tried.
    connect_timeout: 3s
    # The timeout for an endpoint's response to CONNECT. When it expires, the next endpoint is tried. A database or hook server that hangs
    # can delay EMQX's response by up to 25 s. Unless you set this key, mqedge waits up to 120 s while no other endpoint would be faster.
    #connack_timeout: 30s
    websocket_port: 8083            # The endpoints' WebSocket port, for listeners with protocol auto. EMQX uses 8083, and 8084 with TLS.
    response_timeout: 2m            # The timeout from the end of an HTTP request to its response headers. 0 means no limit.
    tries: 3                        # How many endpoints are tried for a connection or request. 0 tries all of them.
    # How the kernel detects dead endpoints.
    tcp:
      # Sends TCP keepalive probes when a connection has been idle for at most this long, in whole seconds. 0 sends none.
      keepalive: 30s
      # Like the listener's tcp.user_timeout, for an endpoint that acknowledges or reads no data. With auto, mqedge also ends
      # unacknowledged connections to an endpoint that is down, if another endpoint works.
      user_timeout: auto
    # The local addresses for connections and health checks, each with its own ephemeral ports. If empty, the kernel chooses.
    source_addresses: []
    # Limits the rate of new connections to a new or recovered endpoint, as long as other endpoints can take the rest.
    slow_start:
      connects_per_second: 0        # New connections per second for such an endpoint. 0 turns slow start off.
      for: 0s                       # How long the slow start lasts.
    # After an endpoint has appeared or recovered, disconnects clients from the other endpoints until each has its fair share.
    rebalance:
      disconnects_per_second: 0     # The rate for all endpoints together. 0 turns rebalancing off.
      threshold_percent: 10         # How far an endpoint can exceed its fair share, in percent, before it loses clients.
    # How MQTT clients are moved when an endpoint is drained or withdrawn, or during a rebalance. reconnect disconnects them, so that they
    # reconnect. live keeps them connected where that is safe. For live, the endpoints must be nodes of one EMQX cluster, and mqedge keeps
    # each client's CONNECT packet, including its password, in memory.
    move: reconnect
    # Lets more kinds of clients move live, by changing what EMQX sees of them. It applies to clients that connect afterwards.
    # Omit it for EMQX 5 with durable sessions, where it delays wills by up to 10 minutes.
    live_move:
      # Write "off" for EMQX 4 or 5, and 1s for EMQX 6. A duration, rounded up to seconds, makes EMQX keep a lost client's session and will
      # for at least that long. "off" delays only the wills of persistent sessions, by 1s. The default, 0s, stands for "not set": mqedge
      # then uses 1s if translate is true, and otherwise no grace.
      grace: 0s
      # Speaks MQTT 5 to EMQX for MQTT 3.1 and 3.1.1 clients that could not move otherwise. Set grace too. WebSocket clients are
      # translated only if their listener has websocket.terminate.
      translate: false
      # Must equal EMQX's mqtt.session_expiry_interval, which it replaces. Required to translate clients with persistent sessions.
      session_expiry: 0s
    # Whether a client finds its persistent MQTT session on every endpoint, as in an EMQX cluster. If moved clients do not, the move pauses
    # and drain --wait fails. Set it to false for independent brokers, such as several Mosquitto servers, where every move starts a new
    # session.
    shared_sessions: true
    # The backend servers. Required unless gossip, dns or kubernetes discovers them. An item without other keys can be just its address.
    endpoints:
      - address: 127.0.0.1:1883     # The server's address. A host name is resolved again after a second, or if none of its addresses works.
        name: ""                    # A name such as node2. Commands and the API accept it instead of the address.
        # The EMQX node that this endpoint belongs to, such as node2. Give all ports of a node the same value, in all upstreams, and
        # `mqedge drain node2` drains them all. "" makes the endpoint a node of its own.
        node: ""
        weight: 1                   # An endpoint with weight 2 gets twice as many connections as one with weight 1.
        # The maximum number of connections to this endpoint. 0 means no limit. If all endpoints are full, clients are refused with the
        # reason no_endpoint, and gRPC calls wait until their deadline.
        max_connections: 0
        backup: false               # A backup is used only if no other endpoint is available.
        check_port: 0               # Overrides health.active.port for this endpoint, for example for several nodes on one host.
    # Also uses the endpoints announced under this service name. This needs the top-level gossip section.
    gossip: ""
    # Adds endpoints through DNS service discovery. An empty or failed response leaves the endpoints unchanged. If an address is also in
    # endpoints, the settings there take precedence.
    #dns:
      #name: emqx.example.com       # The name to look up. "" turns DNS discovery off.
      #port: 1883                   # The endpoints' port. Required with type a.
      # a uses all IPv4 and IPv6 addresses of the name. srv uses SRV records, with their ports and weights; records without the best
      # priority become backups.
      #type: a
      #interval: 10s                # The time between lookups, with some jitter. While no endpoint works, it is one second.
      #resolver: ""                 # The DNS server to query. "" uses the system's resolver.
    # Also uses the pods of a Kubernetes Service as endpoints. The clients of a terminating pod are moved gradually, over drain.over.
    # mqedge must run in a pod whose service account may list and watch EndpointSlices.
    #kubernetes:
      #service: emqx-headless       # The name of the Service. "" turns Kubernetes discovery off.
      #port: mqtt                   # A Service port's name, or the pods' port number. "" uses the Service's only port.
      #namespace: ""                # The Service's namespace. "" uses the namespace of mqedge's pod.
    # Health checks for the endpoints.
    health:
      # Active health checks, which probe each endpoint at regular intervals.
      active:
        # tcp opens a connection. mqtt connects as a client, pings and disconnects. http sends a GET request and expects a status from 200
        # to 399. emqx asks the node's HTTP API whether it accepts clients. grpc calls grpc.health.v1. none turns active checks off.
        type: none
        interval: 5s                # The time between checks of an endpoint, with 10% jitter.
        timeout: 2s                 # The timeout for one check.
        rise: 2                     # This many consecutive successes mark an endpoint up.
        fall: 3                     # This many consecutive failures mark an endpoint down.
        # The port to check on the endpoint's host. 0 uses the endpoint's own port, or 18083 with type emqx. On another port, mqtt still
        # uses the upstream's PROXY header and TLS, tcp only the header, and grpc only TLS. http and emqx use plain HTTP there.
        port: 0
        path: ""                    # The path to request. "" is / for type http, and EMQX's availability_check for type emqx.
        # The user name for type mqtt. It is optional, because an endpoint that refuses the check's login still counts as healthy.
        username: ""
        password: ""                # The password for type mqtt. ${file:/path} keeps it out of this file.
        authorization: ""           # The Authorization header for http and emqx, such as "Basic a2V5OnNlY3JldA==".
      # Passive health checks, which eject an endpoint when clients' connections to it fail.
      passive:
        max_fails: 3                # This many failures within fail_timeout eject an endpoint. 0 never ejects one.
        fail_timeout: 10s           # How long a failure counts, and how often an ejected endpoint is checked again.
      # What happens to an endpoint's clients when an active check marks it as down. keep leaves them connected while its host responds
      # (see tcp.user_timeout). close disconnects them, spread over drain.over.
      on_down: keep
      # What to do with an EMQX node that has lost its client.authenticate or client.authorize hook, and therefore accepts every client.
      # The edge learns of such a node from the node's own report, or by logging in there with a wrong password. avoid sends the node new
      # clients only if no other node works. refuse never sends it new clients. use treats it like any other node, and turns those logins
      # off. Its existing clients always stay connected.
      without_hooks: avoid
      # The delivery check finds EMQX nodes that accept clients but are cut off from their cluster (split brain). It publishes a small
      # message on each node once a second, and listens on all. An empty section, delivery: {}, is enough if EMQX needs no login. See
      # docs/guides/sizing.md for its cost.
      #delivery:
        # What to do with a node that is outside its cluster. avoid sends it no new or moved clients. close also disconnects its clients,
        # spread over drain.over. report only names it.
        #on_split: avoid
        #username: ""               # The check's user name.
        #password: ""               # The check's password. ${file:/path} keeps it out of this file.
        #topic: mqedge/delivery     # The check publishes and subscribes to topics below this one. With a message.publish hook, use $SYS/mqedge.
  # An upstream of hook servers, which EMQX calls providers.
  #hooks:
    #balance: hash                  # Sends all hook calls for one client to the same hook server.
    #endpoints:
      #- address: 127.0.0.1:9001
    # Treats the gRPC calls as EMQX's hooks (ExHook). An empty section, exhook: {}, is enough.
    #exhook:
      # The hooks that EMQX is told to call even if no hook server is up. If no hook server registers one of them, mqedge answers its calls
      # with IGNORE, which can refuse logins. While a server is away, these calls can fail.
      #hooks:
        #- name: client.authenticate # The name of the hook, as hook servers for EMQX 5 register it.
          #topics: []               # Topic filters for message hooks. An empty list matches every topic.
      # The file that keeps the registered hooks and the known EMQX nodes across a restart. It contains no passwords. Each upstream needs
      # its own file, in a writable directory.
      #state_file: ""
      # The timeout for a call. 0 uses EMQX's own timeout minus a margin of 10%; the margin is at most 250 ms. A shorter time refuses logins
      # that would have survived a pause of the hook servers.
      #timeout: 0s
      # How many other hook servers are tried if one becomes unavailable during client.authenticate or client.authorize. A call that a
      # hook server has not processed is sent again, and does not count as a retry.
      #retries: 1
      # Treats a call as not processed if the hook server sends GOAWAY and then responds only with CANCELLED, as grpcio does when it stops.
      # Turn this off if your handlers can return CANCELLED themselves and a message must never arrive twice.
      #retry_cancelled: true
      # If client.authenticate or client.authorize has had no response for this long, the call is also sent to a second hook server that
      # has spare capacity. 200ms is a good value. 0 turns hedging off.
      #hedge_after: 0s
      # What mqedge answers if no hook server responds in time. error leaves the decision to EMQX's failed_action. deny also applies
      # to any error status of a hook server.
      #on_failure:
        #client.authenticate: error # Whether the client may connect.
        #client.authorize: error    # Whether the client may publish or subscribe.
        #message.ingress: error     # Whether EMQX 6.3 or later accepts the message.
        # Whether the message is published. deny stops it. With error, only EMQX 6.3's profile hardened stops it, if failed_action is deny.
        #message.publish: error
      # Hooks that mqedge acknowledges to EMQX at once, and then delivers to a hook server from a queue, in order for each client.
      #early_ack: []
      # How many early_ack notifications can wait. Together they can use 64 MiB or twice max_message_size, whichever is more. Further
      # notifications are dropped and counted.
      #early_ack_queue: 65536
      # mqedge itself answers client.disconnected with the reason takenover. Set it if a hook server tracks presence.
      #hide_takeovers: false
      # The ExHook protocol version in which hook servers are called. "" negotiates it with each server, and prefers EMQX's version. Calls
      # in v1, from EMQX 4, are not converted.
      #call_as: ""
      # Limits concurrent calls to each hook server. Prefer the endpoint's max_connections, which covers all calls. Up to 16,384 further
      # calls wait in each queue. A call that times out while it waits gets the on_failure response.
      #in_flight:
        #deciding: 16384            # The limit for client.authenticate and client.authorize.
        #publish: 16384             # The limit for message.publish and message.ingress.
        #notifying: 16384           # The limit for all other hooks.
      # The maximum size of a request or response, including the MQTT payload. A larger one gets the on_failure response. Most gRPC
      # libraries have their own limit of 4 MiB.
      #max_message_size: 4MiB

# Joins a gossip cluster for service discovery and shared state, unless all keys have their defaults. Members are edges, which have
# listeners and serve clients, and agents, which only announce the endpoints on their host.
#gossip:
  #name: ""                         # The name of this member. "" uses the host name. The start time is appended.
  #bind: 0.0.0.0:7946               # The address to listen on, for both TCP and UDP.
  # The address at which other members reach this one. "" uses bind, or the local address of the network route to them.
  #advertise: ""
  #join: []                         # The addresses of two or three other members. Names are resolved for every attempt.
  # A file with keys from mqedge keygen, one per line. The first key encrypts, and all keys decrypt. A reload reads the file again. Required
  # unless bind is a loopback address.
  #key_file: gossip.keys
  #label: mqedge                    # Separates clusters that share a network and a key.
  # An allowlist of networks for members and announced endpoints. Without this key, they can be anywhere. An empty list means the same,
  # and causes a warning.
  #allow: []
  #state_file: ""                   # The file that keeps the known endpoints across a restart. "" turns this off.
  # What edges share besides endpoints. drains shares commands such as drain and kick --for. health shares health reports. tickets shares
  # TLS session ticket keys. certificates shares the certificates of tls.acme, with their private keys.
  #share: [drains, health, tickets, certificates]
  # The endpoints on this host that are announced to the edges. The list may be empty.
  #announce:
    #- service: emqx                # The service name, which edges refer to in upstreams.NAME.gossip.
      #address: ":1883"             # The endpoint's address. The host defaults to the address at which other members reach this host.
      #name: ""                     # The endpoint's name, such as node2.
      #node: ""                     # The EMQX node that the endpoint belongs to. No other node, on any host, may have that name.
      #weight: 1                    # The endpoint's weight.
      #tags: {}                     # Free-form labels for operators, such as zone: b.
      # The PROXY protocol version that the server expects. The check uses it, and an edge logs a warning if its own send_proxy differs. ""
      # means unknown.
      #send_proxy: ""
      # A local health check. The endpoint is announced after its first successful check. From then on, the announcement includes its state:
      # up, draining or down.
      #check:
        #type: none                 # Like health.active.type, but always without TLS. none announces the endpoint at once.
        #interval: 5s               # The time between checks.
        #timeout: 2s                # The timeout for one check.
        #rise: 2                    # This many consecutive successes mark the endpoint up again.
        #fall: 3                    # This many consecutive failures mark the endpoint down.
        #port: 0                    # The port to check. 0 uses the port of address, or 18083 with type emqx.
        #path: ""                   # The path to request, for the types http and emqx.
        #username: ""               # The user name for type mqtt.
        #password: ""               # The password for type mqtt.
        #authorization: ""          # The Authorization header for the types http and emqx.
  # Announces this host's Docker containers according to their mqedge.* labels. An empty section, docker: {}, is enough.
  #docker:
    # The Docker Engine's socket: a path, unix://PATH, or tcp://HOST:PORT of a socket proxy. To follow the environment, write
    # ${DOCKER_HOST:-/var/run/docker.sock}. "" turns Docker discovery off.
    #socket: /var/run/docker.sock
    # The IP address to announce for ports on the host. "" uses the address at which other members reach this host.
    #host: ""
