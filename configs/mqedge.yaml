# yaml-language-server: $schema=mqedge.schema.json

# Every key of mqedge at its default. Write only what you want otherwise: listeners and upstreams are the part you
# need. A key that stands behind a # without a space is off unless written.
#
# ${VAR}, ${VAR:-default} and ${file:/path} work in every value but access_log.format; $${ is a literal ${.
# Relative paths start from the folder of this file. Durations are 5s or 1m30s, sizes 64KiB or 1MiB.
# `mqedge check FILE` finds all mistakes at once; `mqedge check --print FILE` shows what a file amounts to.

# The program's own messages, on stderr.
log:
  level: info                       # debug, info, warn or error
  format: text                      # text to read, json to collect
  # Send them to a syslog server, too.
  #syslog:
    #address: udp://127.0.0.1:514   # udp://HOST:PORT, tcp://HOST:PORT, or a socket such as /dev/log
    #facility: daemon               # by which the server sorts lines
    #tag: mqedge                    # the name of the program in each line
    #format: rfc5424                # rfc3164 for /dev/log of journald and rsyslog

# One line for each connection, when it ends; with protocol http one for each request.
access_log:
  path: "-"                         # "-" is stdout, "" is none; a file is reopened on SIGUSR1
  # json, nginx (the default format of its stream module), or a template as in nginx's log_format with any of
  # $remote_addr $remote_port $proxy_protocol_addr $forwarded_addr $time_local $time_iso8601 $protocol $status $bytes_sent
  # $bytes_received $session_time $upstream_addr $upstream_bytes_sent $upstream_bytes_received
  # $upstream_connect_time $endpoint_name $listener $ssl_protocol $ssl_cipher $ssl_server_name $ssl_client_s_dn_cn
  # $mqtt_client_id $mqtt_username $mqtt_version $mqtt_keepalive $connack_code $reason $error, and for requests of
  # protocol http $request_method $host $uri $server_protocol $upstream_header_time
  format: json
  # Send the lines to a syslog server, in place of path.
  #syslog:
    #address: udp://127.0.0.1:514   # udp://HOST:PORT, tcp://HOST:PORT, or a socket such as /dev/log
    #facility: daemon               # by which the server sorts lines
    #tag: mqedge                    # the name of the program in each line
    #format: rfc5424                # rfc3164 for /dev/log of journald and rsyslog

# Metrics, health, status and reload over HTTP.
admin:
  bind: 127.0.0.1:9901              # "" turns it off
  token_file: ""                    # beyond loopback, calls that change something need this token

# What happens on SIGTERM: /readyz says 503 at once, then this.
drain:
  delay: 0s                         # keep accepting, while load balancers notice
  over: 30s                         # close connections evenly over this, so that clients do not all return at once
  deadline: 60s                     # close what is left; not before the end of over

# Where clients connect. The name is yours; logs, metrics and reload know the listener by it.
listeners:
  mqtts:
    bind: 0.0.0.0:8884              # an address or a list of them; [::]:8884 is IPv4 and IPv6
    protocol: mqtt                  # mqtt and mqtt_ws read CONNECT first; tcp passes everything through; grpc balances calls, http requests; auto is for all but tcp
    upstream: emqx                  # the name of one of the upstreams below; "": clients without a route are refused
    # A client takes the first route of which it meets all conditions. A condition is one value or a list; * stands for any characters.
    #routes:
      #- upstream: emqx              # where these clients go
        #protocol: ""               # mqtt, mqtt_ws, http or grpc; only with protocol auto
        #source: []                 # addresses or ranges that they come from
        #source_file: ""            # also those in this file, one a line; a changed file is noticed, this one and the others
        #sni: []                    # server names that they ask for in TLS, such as "*.example.com"; with tcp also where TLS ends at the endpoint
        #sni_file: ""               # also those in this file
        #client_id: []              # such as "gw-*"; for mqtt and mqtt_ws
        #client_id_file: ""         # also those in this file
        #username: []               # such as "tenant-b/*"; for mqtt and mqtt_ws
        #username_file: ""          # also those in this file
        #client_cn: []              # common names of their certificates
        #client_cn_file: ""         # also those in this file
        #host: []                   # of the WebSocket request; for mqtt_ws
        #host_file: ""              # also those in this file
        #path: []                   # of the WebSocket request; /mqtt is also /mqtt/x
        #share: 100%                # a part of all client ids, the same ones on every edge; several shares add up in order
        #redirect: ""               # https: in place of upstream, send requests to the same URL with https; for http without tls
        #refuse: false              # true: in place of upstream, refuse these clients
    # Encryption ends here. Without this section the listener is plain TCP.
    tls:
      # Chosen by the name the client asks for (SNI), the first if none fits; renewed files are noticed.
      certificates:
        - cert_file: certs/cert.pem # PEM, the server's certificate first, then its chain
          key_file: certs/key.pem   # PEM, not encrypted
      # A certificate that an authority such as Let's Encrypt issues and renews. Port 443 with TLS or port 80 must reach mqedge.
      #acme:
        #names: [mqtt.example.com]  # the hosts that clients connect to, without wildcards
        #accept_terms: true         # you have read the authority's terms of service, and agree
        #email: ""                  # where the authority writes if something is wrong
        #directory: https://acme-v02.api.letsencrypt.org/directory # of the authority
        #ca_file: ""                # PEM, the CAs of the authority's own address; "": the system's
        #challenge: auto            # tls-alpn-01 uses port 443 with TLS, http-01 port 80; auto is what the listeners serve
        #key_type: ecdsa_p256       # ecdsa_p256, ecdsa_p384, rsa_2048 or rsa_4096
        # An account with the authority, if it wants one (external account binding).
        #external_account:
          #key_id: my-account       # as the authority gives it
          #mac_key: c2VjcmV0        # likewise, in base64url; better ${file:/path}
        #state_dir: /var/lib/mqedge/acme # has the keys and certificates; edges may share it
      min_version: "1.2"            # "1.0" and "1.1" are insecure, for old devices only
      max_version: ""               # "" is the newest
      cipher_suites: []             # of TLS 1.2 and before, such as [default, TLS_RSA_WITH_AES_128_CBC_SHA]; empty: default, the secure ones
      client_auth: none             # none, request (verified if the client sends one) or require
      client_ca_file: ""            # PEM, the CAs that sign client certificates
      client_crl_file: ""           # PEM or DER, the revoked ones, signed by one of those CAs
      client_expiry_grace: 0s       # how long a client certificate is still accepted after it has expired
      alpn: []                      # protocol names offered to clients that ask, such as mqtt
      ticket_keys_file: ""          # keeps sessions over a restart; made if missing, 0600; "": keys in memory
      # Handshakes that resume no session, which cost the most. Those that resume one never wait for them.
      full_handshakes:
        per_second: 0               # 0 is no limit
        burst: 0                    # as many at once after a pause; 0: as many as in a second
        queue: 0                    # beyond that, as many wait; 0: none, they are closed
        wait: 0s                    # no longer than this; 0s: as long as it takes
      legacy: false                 # true accepts old devices: SHA-1, RSA key exchange and more, which are insecure
    # Expect a PROXY header from these peers, and believe it from no one else.
    #proxy_protocol:
      #trust: [10.0.0.0/8]          # the load balancers in front
      #timeout: 15s                 # a trusted peer that sends no header in this time is closed
    redirect: ""                    # https: with protocol http, send clients to the same URL with https; then no upstream is needed
    handshake_timeout: 15s          # to the end of the TLS handshake; with http also for the head of a request
    idle_timeout: 350s              # of silence; for mqtt the client's keepalive counts, and this when it is 0
    allow: []                       # addresses or ranges that may connect; empty: all
    allow_file: ""                  # also those in this file, one a line; a changed file is noticed
    deny: []                        # and those that may not, even if allowed
    deny_file: ""                   # also those in this file
    max_connections: 0              # 0 is no limit
    max_connections_queue: 0        # beyond that, as many wait for others to leave; 0: none, they are refused
    max_connections_wait: 30s       # no longer than this, then they are refused
    max_connections_per_ip: 0       # 0 is no limit; many clients can share an address
    unlimited: []                   # addresses or ranges to which max_connections_per_ip and connect_rate do not apply
    # How the kernel finds a client that is gone without a word, whatever it speaks.
    tcp:
      keepalive: 0s                 # silence after which it is probed; 0 is never: devices pay for packets, and MQTT has its own
      user_timeout: 60s             # that bytes to it may go unacknowledged; 0 is the kernel's quarter of an hour
    max_half_open: auto             # connections that no endpoint serves yet; 0 is no limit; auto closes slow clients when there are too many
    # New connections, fair between the networks they come from.
    connect_rate:
      per_second: 0                 # 0 is no limit
      burst: 0                      # as many at once after a pause; 0: as many as in a second
      queue: 0                      # beyond that, as many wait; 0: none, they are refused
      wait: 0s                      # no longer than this; 0s: as long as it takes
    # Only for the protocols mqtt, mqtt_ws and auto.
    mqtt:
      connect_timeout: 15s          # to a whole CONNECT, once connected
      max_connect_size: 64KiB       # a longer CONNECT is refused; a will and a password are part of it
      retry: true                   # another endpoint is tried when one closes or declines before it accepts
      keepalive_multiplier: 1.5     # a client is closed after its keepalive × this without a packet; not below EMQX's mqtt.keepalive_multiplier
    # Only for the protocols mqtt_ws, http and auto.
    websocket:
      trust_forwarded: []           # the load balancers whose X-Forwarded-For or Forwarded names the client
      health_path: ""               # where they ask whether to send clients here, such as /health; "": nowhere
  # EMQX's hooks, or the calls of any gRPC service. EMQX's exhook server then has the url http://127.0.0.1:9000
  #hooks:
    #bind: 127.0.0.1:9000           # beside EMQX, or central
    #protocol: grpc                 # over TLS with a tls section
    #upstream: hooks                # one with protocol grpc alone

# Where connections go. The name is yours.
upstreams:
  emqx:
    balance: least_conn             # round_robin, least_conn, random_two or hash, all by weight
    hash_key: client_id             # for hash: client_id, username, source_ip or sni; who has none goes by address
    hash_metadata: ""               # for hash of gRPC calls that are no hooks: the key of the callers' metadata to go by
    send_proxy: "off"               # off, v1 or v2: tell EMQX the client's address; its listener must have proxy_protocol = true
    # Encryption to the endpoints, whose certificates are verified. Without this section it is plain TCP.
    #tls:
      #ca_file: ""                  # PEM, the CAs of the endpoints; "": the system's
      #cert_file: ""                # PEM, the certificate shown to the endpoints
      #key_file: ""                 # PEM, its key
      #server_name: ""              # the name in the endpoints' certificates; "": the host of the address
      #legacy: false                # true accepts old endpoints: SHA-1, RSA key exchange and more, which are insecure
    connect_timeout: 3s             # to one endpoint, then the next is tried
    connack_timeout: 30s            # for its answer to CONNECT, which may wait for hook servers and databases
    websocket_port: 8083            # of the endpoints, for clients of protocol auto that use WebSocket
    response_timeout: 2m            # for the head of an answer to an HTTP request, after the whole request; 0 is no limit
    tries: 3                        # different endpoints for one connection or HTTP request; 0 is all of them
    # How the kernel finds an endpoint that is gone without a word.
    tcp:
      keepalive: 30s                # silence after which it is probed; 0 is never
      user_timeout: 60s             # that bytes, or probes, may go unacknowledged; 0 is the kernel's quarter of an hour
    source_addresses: []            # of this host, to come from; each has 28,000 ports for each endpoint. Empty: the kernel chooses
    # An endpoint that appears or comes back gets no more than this at first, as long as others can take the rest.
    slow_start:
      connects_per_second: 0        # 0 is no slow start
      for: 0s                       # how long it lasts
    # Once an endpoint that was away is back, clients of the others are sent off to connect anew, until all have their share.
    rebalance:
      disconnects_per_second: 0     # 0 is no rebalancing
      threshold_percent: 10         # an endpoint keeps its clients up to this much above its share
    # The servers. More of them are more items like this one.
    endpoints:
      - address: 127.0.0.1:1883     # host:port
        name: ""                    # for people, such as node2; commands and the API accept it in place of the address
        weight: 1                   # 2 gets twice the connections of 1
        max_connections: 0          # 0 is no limit
        backup: false               # true: only used when all others are down
    gossip: ""                      # also the endpoints announced under this service name; needs the gossip section below
    # Also the endpoints that the DNS knows. An answer without any, and a failure, change nothing.
    #dns:
      #name: emqx.example.com       # asked again and again
      #port: 1883                   # of the endpoints; srv has ports of its own
      #type: a                      # a: the addresses of the name, IPv4 and IPv6; srv: hosts with ports and weights
      #interval: 10s                # between two questions
      #resolver: ""                 # IP:port of the DNS server; "": the system's
    # How mqedge learns which endpoints work.
    health:
      # By asking them.
      active:
        # none; tcp connects; mqtt is a client that connects, pings and leaves; http is a GET; emqx asks the node's HTTP API
        # whether it wants clients, which it does not while it starts or is evacuated; grpc asks grpc.health.v1, or connects.
        type: none
        interval: 5s                # between two checks of an endpoint
        timeout: 2s                 # of one check
        rise: 2                     # successes in a row that bring an endpoint up
        fall: 3                     # failures in a row that take it down
        port: 0                     # another port of the endpoint's host; 0: its own, and 18083 with emqx
        path: ""                    # for http and emqx; "": / with http, EMQX's availability_check with emqx
        username: ""                # for mqtt; not needed, as a node that refuses a client works
        password: ""                # likewise; ${file:/path} keeps it out of this file
      # By the connections that clients make anyway. Where the client may be at fault, mqedge asks the endpoint itself.
      passive:
        max_fails: 3                # failures within fail_timeout that take an endpoint out; 0 is never
        fail_timeout: 10s           # and how often it is asked then whether it is back
      on_down: keep                 # clients of an endpoint that active takes down: keep, or close if another endpoint can take them
  # The providers of hooks, which other software calls hook servers.
  #hooks:
    #balance: hash                  # by client id, so that one client's hooks stay on one provider
    #endpoints:
      #- address: 127.0.0.1:9001    # a provider
    # With this section, even an empty one, the calls are understood as those of EMQX's ExHook.
    #exhook:
      # What EMQX is told to call whatever providers register, so that it knows also when none is up.
      #hooks:
        #- name: client.authenticate    # as providers register it
          #topics: []               # of message hooks; empty: all
      #state_file: ""               # keeps what EMQX was told over a restart; "": nowhere
      #timeout: 0s                  # of a call; 0s: what EMQX leaves, less a margin
      #retries: 1                   # on other providers, when one surely did not act on the call
      #hedge_after: 0s              # without an answer a second provider is asked too: authenticate and authorize; 0s: never
      # What EMQX is answered when no provider did in time. error leaves it to EMQX's failed_action.
      #on_failure:
        #client.authenticate: error    # error, ignore, deny or allow
        #client.authorize: error    # likewise
        #message.publish: error     # error, ignore or deny
      #early_ack: []                # notifications that EMQX need not wait for: answered at once, delivered in order for each client
      #early_ack_queue: 65536       # of them wait at most; more are dropped
      #call_as: ""                  # v2 for providers that know no v3, which EMQX speaks from 5.9 on
      # How many calls one provider gets at once; more wait. Each class has its own, so that none can starve another.
      #in_flight:
        #deciding: 1024             # client.authenticate and client.authorize
        #publish: 512               # message.publish
        #notifying: 512             # all others
      #max_message_size: 4MiB       # of a request and of an answer, payload included; on_failure answers for larger ones

# Edges and agents that tell each other which endpoints there are. An agent is a process that only announces.
#gossip:
  #name: ""                         # of this host, for people; "": the host name
  #bind: 0.0.0.0:7946               # IP:port, for both TCP and UDP
  #advertise: ""                    # host or host:port that others use; "": the address on the way to them
  #join: []                         # host:port of some members, two or three edges; names are resolved again and again
  #key_file: gossip.keys            # base64 keys, one a line, the first encrypts; mqedge keygen makes one. Needed beyond loopback
  #label: mqedge                    # keeps clusters apart that share a network and a key
  #allow: []                        # where members and endpoints must lie; empty: everywhere. Who has the key can announce anything else
  #state_file: ""                   # keeps what is known over a restart; "": nowhere
  # What edges tell each other beside endpoints: drains by hand, what is down, keys of session tickets, and with tls.acme certificates with their keys.
  #share: [drains, health, tickets, certificates]
  # What this host offers.
  #announce:
    #- service: emqx                # the name that edges have at upstreams.NAME.gossip
      #address: ":1883"             # an empty host is the address that others reach this host at
      #name: ""                     # as that of an endpoint
      #weight: 1                    # as that of an endpoint
      #tags: {}                     # for people, such as zone: b
      #send_proxy: ""               # off, v1 or v2: what the server expects, for the check and to warn edges that differ; "": not said
      # It is announced once the check succeeds, and as down or draining when it says so. Keys as in upstreams.NAME.health.active.
      #check:
        #type: none                 # none: announced at once, and for good
        #interval: 5s               # between two checks
        #timeout: 2s                # of one check
        #rise: 2                    # successes in a row after which it is up again
        #fall: 3                    # failures in a row after which it is down
        #port: 0                    # another port of the host; 0: that of the address, and 18083 with emqx
        #path: ""                   # for http and emqx
        #username: ""               # for mqtt
        #password: ""               # for mqtt
  # Announces what the labels mqedge.* of this host's containers say, from their start to their end; they are only read.
  #docker:
    #socket: /var/run/docker.sock   # the Engine's socket, or tcp://HOST:PORT of a proxy that lets reads pass; "": containers are not looked at
    #host: ""                       # the IP address to announce for ports of the host; "": the one that others reach this host at
