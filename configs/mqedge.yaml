# yaml-language-server: $schema=mqedge.schema.json

# This file lists every key of mqedge with its default. Only listeners and upstreams are required.
# A key that is commented out (#key) is off unless you write it. Its value here is its default, or an example if it has none.
#
# ${VAR}, ${VAR:-default} and ${file:/path} are expanded in every value except access_log.format. Write $${ for a literal ${.
# Relative paths are relative to the directory of this file. Write durations as 5s or 1m30s, and sizes as 64KiB or 1MiB.
# `mqedge check FILE` reports all mistakes at once. `mqedge check --print FILE` prints a file with its defaults filled in.

# mqedge's own log, which reports events such as reloads and failed endpoints. mqedge writes this log to stderr.
log:
  # The lowest level of messages that mqedge logs. With `debug`, mqedge also logs every refused connection.
  level: info
  # The format of log messages. `text` writes key=value pairs (logfmt), and `json` writes one JSON object per line.
  format: text
  # Sends mqedge's log messages to a syslog server, in addition to stderr.
  #syslog:
    # The address of the syslog server. If you omit the port, mqedge uses 514. For the host's own syslog daemon, write the path of its
    # socket, such as `/dev/log`.
    #address: udp://127.0.0.1:514
    #facility: daemon               # The syslog facility of the messages. A syslog server can use the facility to choose a log file.
    #tag: mqedge                    # The program name that appears in each syslog message.
    # The syslog message format. If `address` is the local socket of journald or rsyslog, write `rfc3164`, which is the format that these
    # sockets expect.
    #format: rfc5424

# The access log has one line for each connection or HTTP request. mqedge writes the line when the connection or request ends.
access_log:
  # The file or named pipe to which mqedge appends the access log. `"-"` writes the log to stdout, and `""` turns the access log off. After
  # log rotation, send SIGUSR1 to make mqedge reopen the file.
  path: "-"
  # The format of each line. `json` writes one JSON object per line. `nginx` writes the default format of nginx's stream module. Any other
  # value is a template like nginx's `log_format`, such as `$remote_addr $mqtt_client_id $reason`. A template can use these variables, which
  # are also the fields of the `json` format: `$remote_addr $remote_port $proxy_protocol_addr $forwarded_addr $time_local $time_iso8601
  # $protocol $status $bytes_sent $bytes_received $session_time $upstream_addr $upstream_bytes_sent $upstream_bytes_received
  # $upstream_connect_time $endpoint_name $listener $ssl_protocol $ssl_cipher $ssl_server_name $ssl_client_s_dn_cn $mqtt_client_id
  # $mqtt_username $mqtt_version $mqtt_keepalive $connack_code $disconnect_by $disconnect_code $reason $error`. For HTTP requests, both a
  # template and the `json` format also have `$request_method $host $uri $server_protocol $upstream_header_time`. These further variables
  # are available only in a template: `$connection $hostname $pid $msec $server_addr $server_port $realip_remote_addr $realip_remote_port
  # $proxy_protocol_port $proxy_protocol_server_addr $proxy_protocol_server_port $ssl_alpn_protocol $ssl_session_reused $ssl_curve
  # $ssl_client_verify $ssl_client_s_dn $ssl_client_i_dn $ssl_client_serial $ssl_client_fingerprint $ssl_client_v_start $ssl_client_v_end
  # $ssl_client_v_remain $ssl_preread_server_name $ssl_preread_protocol $ssl_preread_alpn_protocols $upstream_first_byte_time
  # $upstream_session_time`.
  format: json
  # Sends the access log to a syslog server, instead of writing the log to `path`.
  #syslog:
    # The address of the syslog server. If you omit the port, mqedge uses 514. For the host's own syslog daemon, write the path of its
    # socket, such as `/dev/log`.
    #address: udp://127.0.0.1:514
    #facility: daemon               # The syslog facility of the messages. A syslog server can use the facility to choose a log file.
    #tag: mqedge                    # The program name that appears in each syslog message.
    # The syslog message format. If `address` is the local socket of journald or rsyslog, write `rfc3164`, which is the format that these
    # sockets expect.
    #format: rfc5424

# The admin server is mqedge's own HTTP server. It serves the dashboard, the metrics, `/livez` and `/readyz`, and the API that commands such
# as `mqedge status` use.
admin:
  bind: 127.0.0.1:9901              # The address on which the admin server listens. `""` turns the admin server off.
  # A file that contains a secret token. If you set this key, every API call that changes something, such as a drain, must send the token,
  # even over loopback. If you omit this key, the API accepts changes only if `admin.bind` is a loopback address.
  token_file: ""
  # With `true`, a token is also needed to read the API, the dashboard, the metrics and Go's profiles (pprof). With `false`, anyone who can
  # reach `admin.bind` can read this data. If `admin.bind` is not a loopback address and you omit this key, mqedge warns that other hosts
  # can read the data. `/livez` and `/readyz` never need a token.
  protect_reads: false
  # A file that contains a second, read-only token, for use with `protect_reads`. Give the read-only token to Prometheus. With the read-only
  # token, a caller cannot change anything, and cannot read Go's profiles (pprof).
  read_token_file: ""

# Controls how mqedge shuts down, and how fast mqedge moves clients away from an endpoint that you drain. By default, a shutdown is quick,
# so that a restart is short. If you set `drain.over` or `drain.delay`, the shutdown is gradual: mqedge disconnects the clients a few at a
# time. Make the shutdown gradual only if another edge can serve the clients meanwhile.
drain:
  # How long mqedge keeps accepting clients after a shutdown has begun. During this time, `/readyz` already returns 503, so that a load
  # balancer in front of mqedge can stop sending clients. Any value above 0 also makes the shutdown gradual: after the delay, mqedge spreads
  # the disconnects over the time in `drain.over`.
  delay: 0s
  # How long a drain takes to empty an endpoint, by disconnecting its clients or by live moves. For example, with 3,000 clients and `30s`,
  # about 100 clients leave the endpoint per second. Writing this key, even as `30s`, also makes a shutdown of mqedge gradual: the shutdown
  # spreads its disconnects over the same time.
  #over: 30s
  # The time limit for a shutdown, counted from the end of `drain.delay`. mqedge forcibly closes the connections that are still open at the
  # deadline. The deadline must be at least as long as `drain.over`. "Drains and graceful shutdown" in docs/reference/keys.md explains how
  # the deadline applies to an upgrade of mqedge, and to unfinished HTTP requests and gRPC calls.
  deadline: 60s
  # With `true`, mqedge sends MQTT 5 clients a DISCONNECT packet before it closes their connections, for example in a drain, a rebalance or
  # a shutdown. With `false`, mqedge only closes the connections. The default is `false`, because some client libraries do not reconnect
  # after a DISCONNECT packet.
  send_disconnect: false

# The file in which mqedge saves drains (`mqedge drain`), changed shares of routes (`mqedge route`) and blocked clients (`mqedge kick
# --for`), so that they survive a restart. With the default `""`, mqedge uses a file in the directory `$STATE_DIRECTORY`, which systemd
# sets. If `$STATE_DIRECTORY` is not set, mqedge takes the path in `gossip.state_file`, and appends `.records` to get the name of the file.
# If `gossip.state_file` is not set either, mqedge saves nothing.
state_file: ""

# With `true`, mqedge reloads its configuration file automatically (hot reload), once the file has changed and then stayed the same for 2 s.
# If the new file is invalid, the running configuration stays in use.
auto_reload: false

# Where clients connect. A listener is like a `server` block in nginx. You choose each listener's name, which appears in logs and metrics.
# In a reload, mqedge recognises each running listener by its name. At least one listener is required, except in an agent, which is a
# process that only announces endpoints through gossip.
listeners:
  mqtts:
    # The address, or the list of addresses, on which the listener accepts clients. `0.0.0.0:8884` listens on every IPv4 address.
    # `"[::]:8884"` and `":8884"` listen on every IPv4 and IPv6 address. With port 0, the system picks a free port.
    bind: 0.0.0.0:8884
    # With `true`, mqedge can listen on an address that the host does not have yet. For example, a standby host with keepalived needs
    # `true`, so that mqedge can listen on the virtual IP before the host owns that address. This key works only on Linux.
    freebind: false
    # The protocol that the listener's clients speak. With `mqtt`, mqedge reads and validates each client's CONNECT packet before it picks
    # an endpoint. `mqtt_ws` does the same for MQTT over WebSocket. `tcp` relays bytes without looking at them. `http` proxies HTTP
    # requests. `grpc` balances each gRPC call separately. `auto` detects each client's protocol, and serves MQTT, WebSocket, HTTP and gRPC
    # on one port.
    protocol: mqtt
    # The name of the upstream that gets the listener's clients. If the listener has `routes`, this upstream gets the clients that match no
    # route. With `""`, mqedge refuses every client that matches no route.
    upstream: emqx
    # A list of rules that send different clients to different upstreams. A client takes the first route whose conditions all match. In a
    # condition on a name or a path, such as `client_id: "gw-*"`, the `*` matches any characters. If a condition is empty, such as
    # `client_id: []`, mqedge ignores the condition and prints a warning.
    #routes:
      # The name of the upstream that gets the clients which match this route. This key is required, unless the route has `redirect` or
      # `refuse`.
      #- upstream: emqx
        # Matches the protocol that mqedge has detected for the client. Only listeners with `protocol: auto` can use this condition.
        #protocol: ""
        # Matches the client's IP address against addresses or networks, such as `10.0.0.0/8`. If the client comes through a load balancer
        # that is listed in `proxy_protocol.trust` or `websocket.trust_forwarded`, mqedge checks the client address that the load balancer
        # passes on.
        #source: []
        # A file with more values for the `source` condition, one per line. mqedge applies changes to the file without a reload. If the file
        # becomes invalid, the previous values stay in use.
        #source_file: ""
        # Matches the server name that the client asks for in its TLS handshake (SNI), such as `"*.example.com"`. This condition also works
        # with TLS passthrough, on a listener with `protocol: tcp`.
        #sni: []
        # A file with more values for the `sni` condition, one per line. mqedge applies changes to the file without a reload.
        #sni_file: ""
        #client_id: []              # Matches the MQTT client id, such as `"gw-*"`.
        # A file with more values for the `client_id` condition, one per line. mqedge applies changes to the file without a reload.
        #client_id_file: ""
        #username: []               # Matches the MQTT user name, such as `"tenant-b/*"`.
        # A file with more values for the `username` condition, one per line. mqedge applies changes to the file without a reload.
        #username_file: ""
        # Matches the common name (CN) of the client's verified certificate. If the listener's `tls.identity` selects another field of the
        # certificate, the condition matches that field instead.
        #client_cn: []
        # A file with more values for the `client_cn` condition, one per line. mqedge applies changes to the file without a reload.
        #client_cn_file: ""
        # Matches the host name of an HTTP, WebSocket or gRPC request, without the port, such as `dashboard.example.com`.
        #host: []
        # A file with more values for the `host` condition, one per line. mqedge applies changes to the file without a reload.
        #host_file: ""
        # Matches HTTP, WebSocket and gRPC requests for the path that you write here, or for any path below it. For example, `path: /mqtt`
        # matches requests for `/mqtt` and for `/mqtt/x`.
        #path: []
        # Matches HTTP, WebSocket and gRPC requests for exactly the path that you write here. For example, `exact_path: /mqtt` matches a
        # request for `/mqtt`, but not a request for `/mqtt/x`. If a route has both `path` and `exact_path`, it is enough that a request
        # matches one of the two.
        #exact_path: []
        # Makes the route match only this percentage of the clients, as in a canary rollout. mqedge selects the clients by their client ids,
        # so every edge selects the same clients. If several routes have a share and otherwise the same conditions, their shares do not
        # overlap. For example, two routes with 10% and 20% then take 30% of the clients together.
        #share: 100%
        # With `https`, mqedge responds to the matching requests with a redirect to the `https://` form of the requested URL. The listener
        # must have the protocol `http` or `auto`, and no `tls` section.
        #redirect: ""
        # With `true`, mqedge refuses the clients that match this route. Logs and metrics show the reason `no_route` for these clients.
        #refuse: false
        # With `true`, mqedge removes the route's `path` from the start of each request's path. For example, with `path: /emqx`, a request
        # for `/emqx/api` reaches the endpoint as `/api`. A request for `/emqx` itself is redirected to `/emqx/`.
        #strip_path: false
        # A prefix that mqedge adds to the path of each request. For example, `/v2` turns `/api` into `/v2/api`. If the route also has
        # `strip_path`, mqedge strips first and then adds the prefix.
        #add_path: ""
        # Headers that mqedge sets in the requests of this route, such as `{X-Tenant: blue}`. mqedge sets these headers in addition to the
        # listener's `request_headers`. The values can use the same variables as in the listener's `request_headers`, such as
        # `$remote_addr`.
        #request_headers: {}
    # Headers that mqedge sets in HTTP, WebSocket and gRPC requests, such as `{X-Real-IP: $remote_addr}`. If the client sends a header of
    # the same name, mqedge discards the client's value. The value `""` removes a header. "WebSocket and HTTP" in docs/reference/keys.md
    # lists the variables that a value can use.
    request_headers: {}
    # Makes mqedge terminate TLS for the listener's clients. Without this section, the listener uses plain TCP.
    tls:
      # The server certificates. mqedge selects a certificate by the server name that the client asks for (SNI), and uses the first
      # certificate in the list if no certificate matches that name. When you renew the files, mqedge loads them automatically.
      certificates:
        - cert_file: certs/cert.pem # A PEM file with the server's certificate, followed by the intermediate certificates of its chain.
          # A PEM file with the certificate's private key, which must not be encrypted. The key can be in the same file as the certificate.
          key_file: certs/key.pem
      # Makes mqedge obtain and renew a certificate automatically from an ACME CA, such as Let's Encrypt. To verify your host names, the CA
      # must be able to reach a listener on port 80, or a TLS listener on port 443.
      #acme:
        # The host names for the certificate, which are the names that clients connect to. Wildcards are not allowed.
        #names: [mqtt.example.com]
        #accept_terms: true         # Write `true` to confirm that you agree to the CA's terms of service.
        #email: ""                  # The e-mail address to which the CA reports problems with your certificates.
        # The URL of the CA's ACME directory. The default is the production service of Let's Encrypt.
        #directory: https://acme-v02.api.letsencrypt.org/directory
        # A PEM file with the root certificates that mqedge trusts when it connects to the `directory` URL. You need this file for a private
        # ACME CA. With `""`, mqedge trusts the system's CAs.
        #ca_file: ""
        # How the CA verifies that you control the host names. With `tls-alpn-01`, the CA connects to port 443. With `http-01`, the CA
        # connects to port 80. With `auto`, mqedge can use `tls-alpn-01` if you have a TLS listener on port 443, and `http-01` if you have
        # an HTTP listener on port 80.
        #challenge: auto
        #key_type: ecdsa_p256       # The type of private key that mqedge generates for the certificate.
        # The credentials of your account at the CA. Only CAs that require external account binding (EAB) need this section.
        #external_account:
          #key_id: my-account       # The key id that the CA gave you for external account binding.
          # The MAC key that the CA gave you, in base64url. To keep the key out of the configuration file, write `${file:/path}`.
          #mac_key: c2VjcmV0
        # The directory in which mqedge stores the ACME keys and certificates. Several edges can share the directory.
        #state_dir: /var/lib/mqedge/acme
      # The oldest TLS version that the listener accepts. `"1.0"` and `"1.1"` are insecure, so use them only for old devices.
      min_version: "1.2"
      max_version: ""               # The newest TLS version that the listener accepts. `""` means TLS 1.3.
      # The cipher suites that the listener accepts for TLS 1.2 and older. The suites of TLS 1.3 are always enabled. With an empty list, the
      # listener accepts all secure suites. In a list, the item `default` stands for all secure suites. The item `legacy` stands for two
      # kinds of insecure suites: those with RSA key exchange, and those with CBC and SHA-256. For example, `[default, legacy]` accepts the
      # secure suites and both insecure kinds.
      cipher_suites: []
      # The key exchange groups (elliptic curves) that the listener accepts. An empty list allows all groups that mqedge supports. The
      # post-quantum groups, which have MLKEM in their names, work only in TLS 1.3. If you list a post-quantum group, also list a classical
      # group such as `x25519`, for devices that use TLS 1.2 or have an older TLS library.
      curves: []
      # Client certificate authentication (mTLS). `none` asks for no certificate. `request` verifies a certificate if the client sends one,
      # but also accepts clients without a certificate. `require` refuses every client that has no valid certificate.
      client_auth: none
      client_ca_file: ""            # A PEM file with the certificates of the CAs that sign your client certificates.
      # A PEM or DER file with certificate revocation lists (CRLs) for client certificates. Each list must be signed by a CA in
      # `client_ca_file`.
      client_crl_file: ""
      # How long mqedge still accepts a client certificate after the certificate has expired. Any value above 0 is insecure.
      client_expiry_grace: 0s
      # The field of the client certificate that identifies the device. mqedge uses this field's value in routes, in logs, and in the PROXY
      # header that it sends to endpoints. With `""`, mqedge uses the common name. If you choose a field, each client's certificate must
      # have exactly one value in that field. "Device identity" in docs/reference/tls.md describes the fields.
      identity: ""
      # The ALPN protocols that the listener accepts, in order of preference, such as `[mqtt]`. If you list protocols, a client that uses
      # ALPN must offer at least one of them. To accept clients with other protocols too, add the item `any`. Clients without ALPN are
      # always accepted.
      alpn: []
      # The maximum amount of data in each TLS record that mqedge sends to a client. Lower this size for devices that have small receive
      # buffers and cannot ask for smaller records in their handshake.
      max_record_size: 4000
      # With `true`, mqedge allows TLS session resumption, which lets a returning client skip the expensive part of the handshake. Without
      # resumption, every connection needs a full handshake. So write `false` only if session tickets make your devices fail.
      session_tickets: true
      # A file with the keys that encrypt TLS session tickets. With this file, clients can resume their TLS sessions after mqedge restarts,
      # and on other edges that have the same file. If the file is missing, mqedge creates it with mode 0600. With `""`, mqedge keeps the
      # keys only in memory.
      ticket_keys_file: ""
      # Limits the rate of full TLS handshakes, which cost much CPU time. Handshakes that resume an earlier TLS session do not count.
      full_handshakes:
        per_second: 0               # The maximum number of full TLS handshakes per second. 0 means no limit.
        # How many full handshakes can start at once after a quiet period. With 0, the burst equals `per_second`.
        burst: 0
        # How many clients can wait for their turn to make a full handshake. If a new client arrives while the queue is full, mqedge
        # disconnects one client with the reason `handshake_rate`. This is either the new client, or a waiting client from the IP network
        # that has the most clients in the queue. If you write 0, no client waits. If you omit this key, the queue holds up to `per_second`
        # clients, as "Rate limits" in docs/reference/keys.md explains.
        #queue: 0
        # How long a client can wait for its turn to make a full handshake. 0 means no limit. The wait does not count towards
        # `handshake_timeout`.
        wait: 0s
      # With `true`, the listener accepts SHA-1, RSA key exchange and other outdated TLS features that old devices need. This is insecure.
      legacy: false
      # Which implementation encrypts and decrypts the traffic after the TLS handshake. `mqedge` uses mqedge's own implementation. `go` uses
      # only Go's standard library (crypto/tls), which needs more memory. With `go`, clients have to reconnect when you upgrade mqedge, and
      # when you drain the node that they are connected to.
      record_layer: mqedge
    # Reads each client's real address from a PROXY protocol header, which a load balancer in front of mqedge sends.
    #proxy_protocol:
      # The addresses of your load balancers. A connection from these addresses must begin with a PROXY header. If a connection from any
      # other address begins with a PROXY header, mqedge refuses the connection.
      #trust: [10.0.0.0/8]
      #timeout: 60s                 # How long mqedge waits for the complete PROXY header.
    # With `https`, the listener responds to every request with a redirect to the `https://` form of the requested URL. The listener must
    # then have `protocol: http`, no `tls` section and no `upstream`.
    redirect: ""
    # The port that mqedge puts into the `https://` URL of a redirect. This key applies to `redirect` in the listener and in its routes.
    # With 0, the URL has no port, so clients use 443.
    redirect_port: 0
    # How long a client can take for its TLS handshake. On an `http` listener, this timeout also limits the time for a request's headers. On
    # a `grpc` listener, this timeout also limits the time for the HTTP/2 connection preface.
    handshake_timeout: 60s
    # How long a connection can be idle before mqedge closes it. An MQTT client with a keepalive counts as idle while the client itself
    # sends nothing. If 1.5 times the client's keepalive is longer than this timeout, mqedge waits for that longer time. For all other
    # clients, idle means that neither side sends anything. This key does not apply to gRPC.
    idle_timeout: 600s
    # The IP allowlist: only clients from these addresses and networks may connect. If the client comes through a load balancer that is
    # listed in `proxy_protocol.trust` or `websocket.trust_forwarded`, mqedge checks the client address that the load balancer passes on.
    # Without this key, all clients may connect. An empty list also allows all clients, and causes a warning.
    #allow: []
    # A file with more addresses for the allowlist, one per line. Changes to the file apply to new connections without a reload.
    #allow_file: ""
    # The IP denylist: mqedge refuses clients from these addresses and networks, even if they are also in `allow`.
    deny: []
    # A file with more addresses for the denylist, one per line. Changes to the file apply to new connections without a reload. This file
    # may be empty, whereas an empty `allow_file` is an error.
    deny_file: ""
    # The maximum number of connections to this listener, including connections that are still in a handshake. 0 means no limit.
    max_connections: 0
    # How many new clients can wait for another connection to end while the listener is at `max_connections`. When this queue is full,
    # mqedge refuses further clients. With 0, no client waits.
    max_connections_queue: 0
    # How long a new client can wait while the listener is at `max_connections`. After this time, mqedge refuses the client.
    max_connections_wait: 30s
    # The maximum number of connections from one IP address. 0 means no limit. Behind NAT, many clients share one address, and so they also
    # share this limit.
    max_connections_per_ip: 0
    # Client addresses and networks to which the limits `max_connections_per_ip` and `connect_rate` do not apply.
    unlimited: []
    # TCP settings by which the kernel detects clients that have vanished. After a reload, changed settings apply only to new connections.
    tcp:
      # How long a client's connection can be idle before the kernel sends TCP keepalive probes, in whole seconds. With 0, the kernel sends
      # no probes. If you omit this key, the kernel probes only gRPC connections, after 30 idle seconds. Other clients get no probes by
      # default, because MQTT has its own keepalive and devices may pay for each packet.
      #keepalive: 0s
      # How long data that was sent to a client can stay unacknowledged before the kernel closes the connection (TCP_USER_TIMEOUT). `auto`
      # means about 15 minutes, except for gRPC connections. For gRPC, `auto` means 60 s or twice `tcp.keepalive`, whichever is longer. If
      # you write a duration above 0, make it longer than `tcp.keepalive`. This key works only on Linux. "Client timeouts" in
      # docs/reference/keys.md has the exact limits for each value.
      user_timeout: auto
    # The maximum number of clients that are still connecting (half-open connections). A client is half-open until an endpoint serves it. If
    # a new connection arrives at the limit, mqedge makes room by disconnecting a slow half-open client, such as one that has sent nothing
    # for 5 s. If no client is slow, mqedge closes the new connection at once. Both 0 and `auto` mean no limit.
    max_half_open: auto
    # Limits the rate of new connections to the listener. Clients over the limit wait in a queue. mqedge groups the waiting clients by the
    # network of their IP address, and admits one client from each network in turn. So a flood from one network cannot hold up the other
    # networks.
    connect_rate:
      per_second: 0                 # The maximum number of new connections per second. 0 means no limit.
      # How many connections mqedge accepts at once after a quiet period. With 0, the burst equals `per_second`. The smallest burst is 1% of
      # `per_second`. For example, with `per_second: 1000`, mqedge treats `burst: 5` as 10.
      burst: 0
      # How many clients can wait for their turn to connect. If a new client arrives while the queue is full, mqedge refuses one client.
      # This is either the new client, or a waiting client from the IP network that has the most clients in the queue. If you write 0, no
      # client waits. If you omit this key, the queue holds up to `per_second` clients, as "Rate limits" in docs/reference/keys.md explains.
      #queue: 0
      # How long a client can wait for its turn to connect. After this time, mqedge refuses the client. 0 means no limit.
      wait: 0s
    # Settings for MQTT clients. They apply to listeners with the protocol `mqtt`, `mqtt_ws` or `auto`.
    mqtt:
      # How long mqedge waits for a client's complete CONNECT packet, counted from the end of the TCP and TLS handshakes.
      connect_timeout: 60s
      # The maximum size of a CONNECT packet, including the will and the password. mqedge refuses a client whose packet is larger.
      max_connect_size: 64KiB
      # With `true`, mqedge sends a client's CONNECT packet to another endpoint if the first endpoint fails before accepting the client.
      # With `false`, mqedge tries another endpoint only if the connection to the first endpoint cannot be opened at all.
      retry: true
      # Compares the client id, the user name or both with the identity in the client's certificate, and refuses the client if they differ.
      # So one device cannot pose as another. The identity is the certificate's common name, or the field that `tls.identity` selects. `""`
      # turns this check off.
      match_identity: ""
      # How mqedge refuses a client when the cause is temporary. The temporary causes are a limit that has been reached, a shutdown of
      # mqedge, and the lack of an available endpoint. With `close`, mqedge only closes the connection, as a plain TCP proxy does. With
      # `connack`, mqedge first sends a CONNACK packet with a reason code. Some client libraries never reconnect after a CONNACK has refused
      # them.
      temporary_refusals: close
      # Makes mqedge enforce the MQTT keepalive itself, even if the broker would keep a silent client. mqedge disconnects a client that has
      # been silent for its keepalive multiplied by this number. For example, with `1.5`, a client with a keepalive of 60 s is disconnected
      # after 90 s of silence. With 0, or without this key, mqedge leaves it to the broker to enforce the keepalive.
      #keepalive_multiplier: 1.5
    # Settings for WebSocket and HTTP clients. They apply to listeners with the protocol `mqtt_ws`, `http` or `auto`. The key
    # `trust_forwarded` also applies to `grpc` listeners.
    websocket:
      # The addresses of the HTTP load balancers in front of mqedge. For a request from these addresses, mqedge takes the client's real
      # address from the `X-Forwarded-For` or `Forwarded` header. This key applies to listeners with the protocol `mqtt_ws`, `http`, `grpc`
      # or `auto`. Never list a load balancer that only forwards TCP, because its clients could then claim any address in those headers.
      trust_forwarded: []
      # A path such as `/health`, at which the listener itself responds to a load balancer's health checks. The response says whether mqedge
      # is ready for clients, as the admin server's `/readyz` does. With `""`, the listener has no such path.
      health_path: ""
      # With `true`, mqedge unwraps the WebSocket and sends plain MQTT to the upstream. The upstream must then list EMQX's TCP ports, such
      # as 1883, instead of its WebSocket ports. This key works only on Linux, with the protocol `mqtt_ws` or `auto`. "WebSocket and HTTP"
      # in docs/reference/keys.md describes the effects on live moves and on EMQX.
      terminate: false
  # A listener for EMQX's hooks or any other gRPC service. In EMQX, set the url of the ExHook server to http://127.0.0.1:9000.
  #hooks:
    #bind: 127.0.0.1:9000
    #protocol: grpc
    #upstream: hooks

# Where mqedge sends its clients. An upstream is a named group of backend servers, as in nginx. mqedge calls these servers endpoints. You
# choose each upstream's name.
upstreams:
  emqx:
    # How mqedge chooses an endpoint for a new client. `least_conn` picks the endpoint with the fewest connections. `round_robin` uses the
    # endpoints in turn. `random_two` picks the less loaded of two random endpoints; this method suits sites with several edges. `hash`
    # sends clients with the same value of `hash_key` to the same endpoint, on every edge (sticky sessions). `first` picks the first
    # endpoint in the list that works and is below its `max_connections`. All methods except `first` respect the endpoints' weights.
    balance: least_conn
    # The property of a client by which `balance: hash` chooses the endpoint. If a client lacks that property, for example because it sends
    # no user name, mqedge hashes the client's IP address instead. `source_net` is the /24 network of an IPv4 address, or the /64 network of
    # an IPv6 address. Behind a load balancer that is listed in `proxy_protocol.trust`, mqedge can take the client's address and server name
    # (`sni`) from the PROXY header.
    hash_key: client_id
    # Controls how strictly `balance: hash` keeps to the endpoint that the hash selects for a client. With `true`, mqedge skips that
    # endpoint only if it fails, is drained or has reached its `max_connections`, however uneven the load becomes. With `false`, mqedge also
    # skips that endpoint if it has far more than its share of the clients, is limited by `slow_start`, or is slow to accept a connection.
    # Use `true` for brokers that do not form a cluster.
    hash_strict: false
    # The name of a gRPC metadata header, such as `tenant-id`. With `balance: hash`, calls that have the same value in this header go to the
    # same endpoint. This key does not apply to EMQX's hook calls, which mqedge hashes on the MQTT client id.
    hash_metadata: ""
    # The `:authority` header (the host name) that mqedge sends in gRPC calls and in `grpc` health checks. Set this key if the endpoints are
    # behind an ingress that routes by host name. With `""`, mqedge sends the endpoint's host and port, but uses `tls.server_name` as the
    # host if that key is set.
    authority: ""
    # With `v1` or `v2`, mqedge sends each client's real address to the endpoint, in a header of version 1 or 2 of the PROXY protocol.
    # EMQX's listener then needs `proxy_protocol = true`. With `off`, mqedge sends no header. This key does not apply to gRPC.
    send_proxy: "off"
    # Makes mqedge connect to the endpoints with TLS 1.2 or newer, and verify their certificates. Without this section, mqedge connects with
    # plain TCP.
    #tls:
      # A PEM file with the certificates of the CAs that sign the endpoints' certificates. With `""`, mqedge trusts the system's CAs.
      #ca_file: ""
      # A PEM file with the client certificate that mqedge presents to the endpoints (mTLS). The certificate must allow client
      # authentication (the extended key usage clientAuth).
      #cert_file: ""
      #key_file: ""                 # A PEM file with the private key for the client certificate in `cert_file`.
      # The name that each endpoint's certificate must contain. With `""`, the certificate must contain the host from the endpoint's
      # address.
      #server_name: ""
      # With `true`, mqedge accepts SHA-1, RSA key exchange and other outdated TLS features that old endpoints need. This is insecure.
      #legacy: false
      # Which implementation encrypts and decrypts the traffic to the endpoints after the TLS handshake. `mqedge` uses mqedge's own
      # implementation, and `go` uses only Go's standard library (crypto/tls). With `go`, all clients of this upstream have to reconnect
      # when you upgrade mqedge, and when you drain the node that they are connected to.
      #record_layer: mqedge
    # How long mqedge tries to connect to one endpoint before it tries the next endpoint. The time includes the TLS handshake, and sending
    # the PROXY header and the client's CONNECT packet.
    connect_timeout: 3s
    # How long mqedge waits for an endpoint's CONNACK before it tries the next endpoint. A value that you write is a fixed limit. If you
    # omit this key, mqedge can extend the 30 s to 120 s, as "Connections to endpoints" in docs/reference/keys.md explains.
    #connack_timeout: 30s
    # The WebSocket port on each endpoint's host. A listener with `protocol: auto` sends its WebSocket clients to this port, instead of the
    # port in the endpoint's address. EMQX's WebSocket port is 8083, or 8084 with TLS.
    websocket_port: 8083
    # How long mqedge waits for an endpoint's response headers after mqedge has sent the whole HTTP request. 0 means no limit.
    response_timeout: 2m
    # The maximum number of endpoints that mqedge tries for one connection or request. With 0, mqedge tries all endpoints. Some failed
    # attempts do not count towards the maximum. For example, an attempt that finds a closed port usually does not count.
    tries: 3
    # TCP settings by which the kernel detects endpoints that have vanished.
    tcp:
      # The longest time that a connection to an endpoint stays idle before the kernel sends TCP keepalive probes, in whole seconds. With 0,
      # the kernel sends no probes.
      keepalive: 30s
      # How long an endpoint can go without acknowledging or reading data before the kernel closes the connection (TCP_USER_TIMEOUT). `auto`
      # means about 15 minutes, except for gRPC connections. For gRPC, `auto` means 60 s or twice `tcp.keepalive`, whichever is longer. With
      # `auto`, mqedge itself can close the connections to a dead endpoint sooner, as "Connections to endpoints" in docs/reference/keys.md
      # explains.
      user_timeout: auto
    # The local IP addresses from which mqedge opens connections and health checks to the endpoints. Each address has its own ephemeral
    # ports, so more addresses allow more connections. With an empty list, the kernel chooses the address.
    source_addresses: []
    # Protects a new or recovered endpoint from a rush of clients, by limiting its rate of new connections for a time. Clients over this
    # rate go to other endpoints. If no other endpoint can take these clients, the limit does not apply.
    slow_start:
      # The maximum number of new connections per second to an endpoint that is in slow start. 0 turns slow start off.
      connects_per_second: 0
      for: 0s                       # How long the slow start lasts after an endpoint has appeared or recovered.
    # Evens out the load automatically whenever it is uneven, for example after an endpoint has appeared or recovered. mqedge moves clients
    # away from the fuller endpoints until each endpoint has its fair share, which is the part of all clients that corresponds to the
    # endpoint's weight.
    rebalance:
      # How many clients per second a rebalance moves, counted over all endpoints of the upstream. 0 turns automatic rebalancing off.
      disconnects_per_second: 0
      # How far an endpoint can exceed its fair share of the clients, in percent, before a rebalance moves clients away from it. For
      # example, three equal endpoints with 3,000 clients in all have a fair share of 1,000 each. With `10`, an endpoint can then keep 1,100
      # clients.
      threshold_percent: 10
    # How mqedge moves MQTT clients to another endpoint in a drain, in a rebalance, or when service discovery removes their endpoint. With
    # `reconnect`, mqedge disconnects the clients, and they reconnect by themselves. With `live`, a client stays connected while mqedge
    # moves it, provided that this is safe for that client. `live` requires that all endpoints are nodes of one EMQX cluster. With `live`,
    # mqedge keeps each client's CONNECT packet, including the password, in memory.
    move: reconnect
    # Lets more kinds of clients stay connected with `move: live`, such as MQTT 3.1.1 clients with a clean session. To achieve that, mqedge
    # changes the packets that these clients send to EMQX. A change to this section applies only to clients that connect afterwards. Do not
    # use this section with durable sessions in EMQX 5, because the section would make EMQX publish wills up to 10 minutes late.
    live_move:
      # The minimum time for which EMQX keeps a client's session and delays the client's will after a connection ends. This grace time keeps
      # a live move from ending the session or publishing the will. For EMQX 6, write `1s`. For EMQX 4 or 5, write `"off"`. "Moving clients"
      # in docs/reference/keys.md gives the effect of each value, including the default.
      grace: 0s
      # With `true`, mqedge translates between MQTT 3.1 or 3.1.1 on the client's side and MQTT 5 on EMQX's side. mqedge translates only the
      # clients that need MQTT 5 for a live move. If you turn translation on, also set `grace`. If you omit `grace`, translation uses
      # `grace: 1s`, which is the right value for EMQX 6. mqedge translates WebSocket clients only if their listener has
      # `websocket.terminate`.
      translate: false
      # The session expiry interval that mqedge requests from EMQX when `translate` converts an MQTT 3 client with a persistent session to
      # MQTT 5. Without this key, mqedge does not translate clients with persistent sessions. Write the value of EMQX's
      # `mqtt.session_expiry_interval`, because EMQX does not apply that setting to a translated client.
      session_expiry: 0s
    # Whether a client finds its persistent MQTT session on every endpoint, as it does in an EMQX cluster. With `true`, mqedge expects each
    # client that a drain or rebalance moves to find its session on the new endpoint. If sessions are missing, mqedge pauses the drain or
    # rebalance, and `mqedge drain --wait` fails. Write `false` for independent brokers, such as several Mosquitto servers, where a client
    # always starts a new session on a new endpoint.
    shared_sessions: true
    # The list of backend servers. The list is required, unless `gossip`, `dns` or `kubernetes` discovers the endpoints. If an endpoint
    # needs no other keys, you can write just its address, as in `[10.0.0.11:1883, 10.0.0.12:1883]`.
    endpoints:
      # The host and port of the endpoint. If the host is a DNS name, mqedge caches the name's IP addresses for one second. If none of the
      # cached addresses works, mqedge resolves the name again before that second is over.
      - address: 127.0.0.1:1883
        # A name for the endpoint, such as `node2`. Commands and the API accept this name in place of the address.
        name: ""
        # The name of the EMQX node that this endpoint belongs to, such as `node2`. Write the same name for all endpoints of a node, in all
        # upstreams, so that `mqedge drain node2` drains all of those endpoints. With `""`, mqedge treats the endpoint as the only endpoint
        # of its node.
        node: ""
        # The endpoint's weight in load balancing. An endpoint with weight 2 gets twice as many connections as an endpoint with weight 1.
        weight: 1
        # The maximum number of connections to this endpoint. 0 means no limit. If all endpoints are full, mqedge refuses new clients with
        # the reason `no_endpoint`. gRPC calls are the exception: a call waits until an endpoint has room, but no longer than the call's
        # deadline.
        max_connections: 0
        backup: false               # With `true`, the endpoint is a backup, which gets clients only while no other endpoint is available.
        # The port for this endpoint's active health check, in place of `health.active.port`. Set this key if several nodes share a host, so
        # that each node is checked on its own port.
        check_port: 0
    # The name of a service, such as `emqx`. The upstream uses all endpoints that gossip agents announce under this name, in addition to its
    # `endpoints` list. This key needs the top-level `gossip` section.
    gossip: ""
    # Discovers endpoints by looking up a DNS name. If a lookup fails or returns no records, the endpoints stay as they were. If a
    # discovered address is also in the `endpoints` list, the settings in that list take precedence.
    #dns:
      #name: emqx.example.com       # The DNS name to look up. `""` turns DNS discovery off.
      # The port of the discovered endpoints. This key is required with `type: a`, because address records contain no port.
      #port: 1883
      # The type of DNS records to look up. With `a`, each IPv4 and IPv6 address of the name becomes an endpoint. With `srv`, each SRV
      # record becomes an endpoint, with the record's port and weight. The SRV records with the lowest priority number are the primary
      # endpoints, and the other records become backups.
      #type: a
      # The time between DNS lookups. mqedge varies this time a little at random. While no endpoint works, mqedge looks the name up every
      # second.
      #interval: 10s
      #resolver: ""                 # The DNS server to query, such as `10.0.0.2:53`. With `""`, mqedge uses the system's resolver.
    # Discovers endpoints from the pods of a Kubernetes Service. When a pod terminates, mqedge gradually moves that pod's clients to other
    # endpoints, over the time in `drain.over`. mqedge must itself run in a pod whose service account may list and watch EndpointSlices.
    #kubernetes:
      #service: emqx-headless       # The name of the Kubernetes Service. `""` turns Kubernetes discovery off.
      # The port to connect to: either the name of one of the Service's ports, or the port number on the pods. You can leave this key empty
      # if the Service has only one port.
      #port: mqtt
      #namespace: ""                # The namespace of the Service. With `""`, mqedge uses the namespace of its own pod.
    # Health checks, by which mqedge finds the endpoints that should get no new clients.
    health:
      # Active health checks, in which mqedge tests each endpoint at regular intervals.
      active:
        # How mqedge tests an endpoint. `tcp` opens a connection. `mqtt` connects as an MQTT client, pings and disconnects. `http` sends a
        # GET request and expects a status from 200 to 399. `emqx` asks the node's HTTP API whether the node accepts clients. `grpc` calls
        # the standard health service grpc.health.v1. `none` turns active checks off.
        type: none
        interval: 5s                # The time between two checks of an endpoint. mqedge varies the time at random by 10%.
        timeout: 2s                 # How long one check can take before it counts as failed.
        rise: 2                     # How many checks in a row must succeed before mqedge marks an endpoint as up.
        fall: 3                     # How many checks in a row must fail before mqedge marks an endpoint as down.
        # The port to check on the endpoint's host. With 0, the `emqx` check uses port 18083, and all other checks use the endpoint's own
        # port. On a port other than the endpoint's own, only some types of check use the upstream's `send_proxy` and `tls`. "Health checks"
        # in docs/reference/keys.md lists these types.
        port: 0
        # The URL path that the `http` or `emqx` check requests. With `""`, the `http` check requests `/`, and the `emqx` check requests
        # `availability_check` in EMQX's API.
        path: ""
        # The user name with which the `mqtt` check logs in. A user name is optional, because an endpoint that refuses the check's login
        # still counts as healthy.
        username: ""
        # The password with which the `mqtt` check logs in. To keep the password out of the configuration file, write `${file:/path}`.
        password: ""
        authorization: ""           # The Authorization header that the `http` or `emqx` check sends, such as `"Basic a2V5OnNlY3JldA=="`.
      # Passive health checks, which watch the connections of real clients. If too many connections to an endpoint fail, mqedge ejects the
      # endpoint. An ejected endpoint gets no new clients.
      passive:
        # How many failed connections within `fail_timeout` make mqedge eject an endpoint. With 0, mqedge never ejects an endpoint.
        max_fails: 3
        # mqedge ejects an endpoint if `max_fails` connections to the endpoint fail within this time. This time is also the interval at
        # which mqedge tests whether an ejected endpoint works again.
        fail_timeout: 10s
      # What happens to the clients that are connected to an endpoint when an active health check marks the endpoint as down. With `keep`,
      # the clients stay connected as long as the endpoint's host still acknowledges TCP packets. With `close`, mqedge disconnects the
      # clients gradually, over the time in `drain.over`.
      on_down: keep
      # How mqedge treats an EMQX node that has lost its `client.authenticate` or `client.authorize` hook, and therefore accepts every
      # client. With `avoid`, the node gets new clients only if no other node works. With `refuse`, the node never gets new clients. With
      # `use`, the node gets clients like any other node. Whichever value you choose, the clients that are already on the node stay
      # connected. With `avoid` or `refuse`, mqedge makes test logins with a wrong password, to find the nodes that accept every client.
      without_hooks: avoid
      # Turns on the delivery check, which finds EMQX nodes that accept clients but are cut off from their cluster (split brain). mqedge
      # publishes a small test message on each node once a second, and watches whether the message arrives on the other nodes. If EMQX needs
      # no login, the empty section `delivery: {}` is enough. "What checks cost EMQX" in docs/guides/sizing.md gives the load that the check
      # puts on EMQX.
      #delivery:
        # What mqedge does with a node that the delivery check finds cut off from its cluster. With `avoid`, mqedge sends no clients to the
        # node: neither new clients, nor clients that a drain or rebalance moves. `close` does the same, and also disconnects the node's
        # clients gradually, over the time in `drain.over`. With `report`, mqedge tells you about the problem, but keeps sending clients to
        # the node.
        #on_split: avoid
        #username: ""               # The MQTT user name with which the delivery check logs in.
        # The password with which the delivery check logs in. To keep the password out of the configuration file, write `${file:/path}`.
        #password: ""
        # The prefix of the topics on which the delivery check publishes and subscribes. If you have a `message.publish` hook, write
        # `$SYS/mqedge` to keep the test messages away from that hook. EMQX does not pass messages below `$SYS/` to hooks.
        #topic: mqedge/delivery
  # An upstream of hook servers, which EMQX calls providers.
  #hooks:
    #balance: hash                  # Sends all hook calls for one client to the same hook server.
    #endpoints:
      #- address: 127.0.0.1:9001
    # Tells mqedge that the upstream's endpoints are hook servers, and that the gRPC calls are EMQX's hooks (ExHook). The empty section
    # `exhook: {}` is enough.
    #exhook:
      # Hooks that mqedge tells EMQX to call, in addition to the hooks that your hook servers register. An EMQX node then calls the listed
      # hooks even if no hook server was up when the node started. If all hook servers are up and none has registered a listed hook, mqedge
      # answers that hook's calls with IGNORE ("no opinion"). If the hook is `client.authenticate`, IGNORE can make EMQX refuse logins.
      #hooks:
        #- name: client.authenticate # The name that the hook has in EMQX 5, such as `client.authorize`.
          # For a message hook such as `message.publish`, the topic filters for which EMQX calls the hook. An empty list matches every
          # topic.
          #topics: []
      # The file in which mqedge saves the hooks that the hook servers have registered, and the EMQX nodes that mqedge knows. Both lists
      # then survive a restart. The file contains no passwords. Each upstream needs its own file, in a writable directory.
      #state_file: ""
      # How long mqedge waits for a hook server's response to a call. With 0, mqedge stops waiting shortly before EMQX's own
      # `request_timeout` ends. The margin is 250 ms or 10% of `request_timeout`, whichever is less. If you make mqedge stop waiting earlier
      # than that, even a brief pause of your hook servers can make logins fail.
      #timeout: 0s
      # How many other hook servers mqedge tries if a server becomes unavailable during a `client.authenticate` or `client.authorize` call.
      # If mqedge is certain that a server has not processed a call, mqedge sends the call again, and does not count this retry towards the
      # limit.
      #retries: 1
      # With `true`, mqedge sends a call again if a hook server announces its shutdown (GOAWAY) and then responds to the call with
      # CANCELLED. Servers that use Python's grpcio respond in this way to calls that they have not processed. Write `false` if your own
      # code can return CANCELLED after it has processed a call. With `true`, mqedge would repeat that call, so your hook servers could get
      # a message twice.
      #retry_cancelled: true
      # If a `client.authenticate` or `client.authorize` call has had no response for this long, mqedge also sends the call to a second hook
      # server that has spare capacity (hedging). A login can then succeed even if the first server hangs. `200ms` is a good value. 0 turns
      # hedging off.
      #hedge_after: 0s
      # What mqedge answers to EMQX, for each hook, if no hook server responds in time. The default for each hook is `error`, which sends
      # EMQX a gRPC error. "Hook servers (ExHook)" in docs/reference/keys.md says more about the values `error` and `deny`.
      #on_failure:
        # The answer to a login if no hook server responds in time. `allow` accepts the client without a password check, and `deny` refuses
        # the client. With `ignore`, EMQX's own authentication decides. With `error`, EMQX's setting `failed_action` decides.
        #client.authenticate: error
        # The answer to a request to publish or subscribe if no hook server responds in time. `allow` permits the request, and `deny`
        # refuses the request. With `ignore`, EMQX's own authorization rules decide. With `error`, EMQX's setting `failed_action` decides.
        #client.authorize: error
        # The answer to a `message.ingress` call if no hook server responds in time. EMQX 6.3 and later use this hook to decide whether to
        # accept a message. `deny` rejects the message.
        #message.ingress: error
        # The answer to a `message.publish` call if no hook server responds in time. With `deny`, EMQX 4.4 and later drop the message. With
        # `ignore`, EMQX publishes the message. With `error`, the result depends on EMQX's settings. If EMQX 6.3 runs with both the security
        # profile `hardened` and `failed_action = deny`, EMQX drops the message. In every other setup, `error` makes EMQX publish the
        # message.
        #message.publish: error
      # The hooks that mqedge acknowledges to EMQX at once, so that EMQX does not wait for a hook server. mqedge queues these calls, and
      # delivers them to a hook server afterwards. The calls for each client stay in order.
      #early_ack: []
      # How many `early_ack` calls can wait in the queue for a hook server. The queue's memory is limited too, to 64 MiB or twice
      # `max_message_size`, whichever is more. When the queue reaches either limit, mqedge drops further calls, and counts the dropped calls
      # in its metrics.
      #early_ack_queue: 65536
      # With `true`, hook servers do not get the `client.disconnected` calls that have the reason `takenover`; mqedge answers these calls
      # itself. EMQX makes such a call for a device's old connection, after the device has already connected again. The call can therefore
      # make a connected device look offline. Set this key if a hook server tracks which devices are online.
      #hide_takeovers: false
      # The version of the ExHook protocol in which mqedge calls the hook servers. With `""`, mqedge negotiates the version with each
      # server, and prefers the version that EMQX uses. EMQX 4 uses v1, and mqedge never converts v1 calls to another version.
      #call_as: ""
      # Limits how many calls of each kind one hook server gets at the same time. If one limit for all kinds of calls together is enough,
      # set the endpoint's `max_connections` instead. Calls over a limit wait in queues, each of which holds up to 16,384 calls. If a call
      # times out while it waits, mqedge gives EMQX the answer that `on_failure` sets for the hook.
      #in_flight:
        # The maximum number of concurrent `client.authenticate` and `client.authorize` calls to one hook server.
        #deciding: 16384
        #publish: 16384             # The maximum number of concurrent `message.publish` and `message.ingress` calls to one hook server.
        # The maximum number of concurrent calls to one hook server for the hooks that only report an event, such as `client.connected`. The
        # limit covers all hooks except `client.authenticate`, `client.authorize`, `message.publish` and `message.ingress`.
        #notifying: 16384
      # The maximum size of a hook's request or response, including the MQTT payload. If a request or response is larger, mqedge gives EMQX
      # the answer that `on_failure` sets for the hook. If you raise this size, also raise the limit in your hook servers, because most gRPC
      # libraries have their own limit of 4 MiB.
      #max_message_size: 4MiB

# Makes this process a member of a gossip cluster, in which mqedge processes discover endpoints and share state without a central server. A
# member is either an edge, which has listeners and serves clients, or an agent, which only announces the endpoints on its host. To turn
# gossip on, give at least one key in this section a value other than its default.
#gossip:
  # The name of this member in the gossip cluster. With `""`, mqedge uses the host name. In either case, mqedge appends the start time of
  # the process to the name.
  #name: ""
  #bind: 0.0.0.0:7946               # The address on which this member listens for gossip, with both TCP and UDP.
  # The address at which other members reach this member, for example through NAT. With `""`, the address depends on `bind`. If `bind` has a
  # specific IP address, mqedge advertises that address. If `bind` has a wildcard address such as `0.0.0.0`, mqedge advertises the local
  # address from which this host reaches the other members.
  #advertise: ""
  # The addresses of other members. This member contacts them in order to join the gossip cluster. Two or three addresses are enough. mqedge
  # resolves host names again for every attempt to join.
  #join: []
  # A file with the keys that encrypt gossip, one per line. Create one key with `mqedge keygen`, and give that same key to all members. If
  # the file has several keys, mqedge encrypts with the first key, and accepts messages that were encrypted with any key in the file. A
  # reload reads the file again. The file is required, unless `bind` is a loopback address.
  #key_file: gossip.keys
  # The name of the gossip cluster. If two gossip clusters share a network and an encryption key, give each cluster its own `label` to keep
  # the clusters apart.
  #label: mqedge
  # An allowlist of networks. This member accepts other members, and the endpoints that they announce, only if their addresses are in these
  # networks. Without this key, members and endpoints can have any address. An empty list also allows any address, and causes a warning.
  #allow: []
  # The file in which mqedge saves the endpoints that it has learned through gossip, so that the endpoints are known at once after a
  # restart. With `""`, mqedge does not save the endpoints.
  #state_file: ""
  # What this edge shares with other edges, in addition to endpoints. `drains` shares the effects of commands such as `mqedge drain` and
  # `mqedge kick --for`. `health` shares what each edge has observed about the health of endpoints. `tickets` shares the keys for TLS
  # session tickets. `certificates` shares the certificates that `tls.acme` obtains, including their private keys.
  #share: [drains, health, tickets, certificates]
  # The endpoints on this host that this member announces to the edges. The list may be empty.
  #announce:
    # The name of the service that the endpoint provides, such as `emqx`. An edge adds the endpoint to each upstream whose `gossip` key
    # names this service.
    #- service: emqx
      # The address of the endpoint, such as `":1883"`. If you omit the host, mqedge announces the address at which other members reach this
      # host.
      #address: ":1883"
      #name: ""                     # A name for the endpoint, such as `node2`. Commands accept this name in place of the address.
      # The name of the EMQX node that the endpoint belongs to. Each EMQX node needs a different name, even if the nodes are on different
      # hosts.
      #node: ""
      # The endpoint's weight in load balancing. An endpoint with weight 2 gets twice as many connections as an endpoint with weight 1.
      #weight: 1
      #tags: {}                     # Labels of your choice that describe the endpoint to operators, such as `{zone: b}`.
      # The version of the PROXY protocol that the endpoint expects. With `v1` or `v2`, this member's health check sends the endpoint a
      # PROXY header of that version. If an edge uses the endpoint in an upstream whose `send_proxy` has a different value, that edge logs a
      # warning. `""` means that the version is unknown.
      #send_proxy: ""
      # A health check that this member runs against its own endpoint. The member waits for a check to succeed before it announces the
      # endpoint for the first time. From then on, the announcement tells the edges whether the endpoint is up, draining or down.
      #check:
        # How the member tests the endpoint. The types are the same as in an upstream's `health.active.type`, but these checks never use
        # TLS. With `none`, the member announces the endpoint at once, without a check.
        #type: none
        #interval: 5s               # The time between two checks of the endpoint.
        #timeout: 2s                # How long one check can take before it counts as failed.
        #rise: 2                    # How many checks in a row must succeed before an endpoint that was down is announced as up again.
        #fall: 3                    # How many checks in a row must fail before the endpoint is announced as down.
        # The port to check. With 0, the `emqx` check uses port 18083, and all other checks use the port in `address`.
        #port: 0
        #path: ""                   # The URL path that the `http` or `emqx` check requests.
        #username: ""               # The user name with which the `mqtt` check logs in.
        #password: ""               # The password with which the `mqtt` check logs in.
        #authorization: ""          # The Authorization header that the `http` or `emqx` check sends.
  # Announces the Docker containers on this host that have `mqedge.*` labels, such as `mqedge.service=emqx`. The empty section `docker: {}`
  # is enough.
  #docker:
    # Where mqedge reaches the Docker Engine: the path of its socket, `unix://PATH`, or `tcp://HOST:PORT` for a socket proxy. To use the
    # environment variable DOCKER_HOST, write `${DOCKER_HOST:-/var/run/docker.sock}`. `""` turns Docker discovery off.
    #socket: /var/run/docker.sock
    # The IP address at which edges reach the Docker host. mqedge announces this address for containers that use a port of the host, as with
    # `-p 21871:1883` or `--network host`. With `""`, mqedge announces the address at which other members reach this host.
    #host: ""
