# Alerts for mqedge. docs/alerts.md explains each, and what to do.
#
# Edges that gossip with each other must share a job. Agents and sidecars need other jobs.
groups:
  - name: mqedge-clients
    rules:
      # A process that stops is not ready either, so `for` must be longer than drain.delay and drain.deadline together.
      - alert: MqedgeNotReady
        expr: mqedge_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: not ready for five minutes"
          description: Load balancers send no clients to this edge. `mqedge health` prints the reason.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenotready

      - alert: MqedgeNoEndpointUp
        expr: max by (job, instance, upstream) (mqedge_upstream_endpoint_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: no endpoint of {{ $labels.upstream }} is up"
          description: This edge cannot serve the clients or calls of this upstream.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenoendpointup

      # If all endpoints are down, only MqedgeNoEndpointUp fires.
      - alert: MqedgeUpstreamEmpty
        expr: |
          sum by (job, instance, upstream) (mqedge_upstream_endpoints{state="up"}) == 0
          unless max by (job, instance, upstream) (mqedge_upstream_endpoint_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.upstream }} has no endpoint for new clients"
          description: No endpoint was discovered, or all working endpoints are draining.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeupstreamempty

      - alert: MqedgeClientsNotServed
        expr: |
          sum by (job, instance, listener) (
            rate(mqedge_connections_refused_total{reason=~"no_endpoint|upstream_failed|upstream_declined|local_limit"}[5m])
          ) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.listener }} cannot serve {{ $value | humanize }} clients per second"
          description: Valid clients are refused, because no endpoint accepts them or this host has reached a limit.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeclientsnotserved

      - alert: MqedgeManyRefused
        expr: |
          sum by (job, instance, listener) (
            rate(mqedge_connections_refused_total{reason!~"client_gone|shutdown|no_endpoint|upstream_failed|upstream_declined|local_limit"}[10m])
          )
          / sum by (job, instance, listener) (rate(mqedge_connections_accepted_total[10m])) > 0.2
          and sum by (job, instance, listener) (rate(mqedge_connections_accepted_total[10m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.listener }} refuses {{ $value | humanizePercentage }} of its connections"
          description: Typical causes are configured limits, failed TLS handshakes, and clients that do not speak MQTT.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgemanyrefused

      - alert: MqedgeStorm
        expr: |
          sum by (job, instance, listener) (
            rate(mqedge_connections_refused_total{reason=~"connect_rate|handshake_rate|max_half_open"}[5m])
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: clients connect to {{ $labels.listener }} faster than its limits allow"
          description: Refused clients retry, so a reconnect storm usually ends by itself. If it does not, raise the rates or queue sizes.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgestorm

      - alert: MqedgeConnackFailures
        expr: |
          sum by (job, instance, listener) (rate(mqedge_mqtt_connacks_total{code!="0"}[10m]))
          / sum by (job, instance, listener) (rate(mqedge_mqtt_connacks_total[10m])) > 0.1
          and sum by (job, instance, listener) (rate(mqedge_mqtt_connacks_total[10m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: EMQX refuses {{ $value | humanizePercentage }} of the clients of {{ $labels.listener }}"
          description: Clients receive a CONNACK with a code other than 0. The code label of mqedge_mqtt_connacks_total shows why.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeconnackfailures

      # Slow networks of clients cause no alert.
      - alert: MqedgeConnackSlow
        expr: histogram_quantile(0.99, sum by (job, instance, listener, part, le) (rate(mqedge_connack_part_seconds_bucket{part!="client"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: 1 % of the clients of {{ $labels.listener }} wait over {{ $value | humanizeDuration }} for {{ $labels.part }}"
          description: The part label shows whether the edge or EMQX delays the CONNACK.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeconnackslow

  - name: mqedge-endpoints
    rules:
      - alert: MqedgeEndpointDown
        expr: mqedge_upstream_endpoint_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: endpoint {{ $labels.endpoint }} of {{ $labels.upstream }} is down"
          description: This edge sends no connections to the endpoint. The other endpoints take over its share.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeendpointdown

      - alert: MqedgeEndpointFlapping
        expr: changes(mqedge_upstream_endpoint_up[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: endpoint {{ $labels.endpoint }} of {{ $labels.upstream }} went up or down {{ $value }} times in 15 minutes"
          description: Each time the endpoint fails, its clients may have to reconnect to other endpoints.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeendpointflapping

      - alert: MqedgeNodeOutsideCluster
        expr: sum by (job, instance, upstream) (mqedge_upstream_delivery_nodes{verdict=~"outside|split"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} nodes of {{ $labels.upstream }} do not deliver the messages of their cluster"
          description: Messages between these nodes and the others are acknowledged and lost.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenodeoutsidecluster

      - alert: MqedgeNodeUnchecked
        expr: sum by (job, instance, upstream) (mqedge_upstream_delivery_nodes{verdict=~"unchecked|down"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the delivery check cannot check {{ $value }} nodes of {{ $labels.upstream }}"
          description: These nodes are down, or refuse the check's login or topic.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenodeunchecked

      - alert: MqedgeProxyProtocolMismatch
        expr: mqedge_upstream_proxy_mismatch == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: send_proxy and endpoint {{ $labels.endpoint }} disagree about the PROXY protocol"
          description: No client of this endpoint gets a CONNACK.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeproxyprotocolmismatch

      - alert: MqedgeSourcePortsLow
        expr: mqedge_upstream_source_ports_used / on (job, instance, upstream) group_left () mqedge_upstream_source_ports > 0.9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the source ports of {{ $labels.source }} to {{ $labels.endpoint }} are in use"
          description: When no port is left, this edge cannot open more connections from that address to the endpoint.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgesourceportslow

  - name: mqedge-hooks
    rules:
      - alert: MqedgeNodeWithoutHooks
        expr: mqedge_exhook_nodes{hooks="missing"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} EMQX nodes run without the hooks of {{ $labels.upstream }}"
          description: These nodes may accept every client without checks until they have loaded their hooks.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenodewithouthooks

      - alert: MqedgeNoProvider
        expr: max by (job, instance, upstream) (mqedge_exhook_provider_loaded) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: no hook server of {{ $labels.upstream }} is available"
          description: EMQX keeps its hooks, but every call is answered according to on_failure.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenoprovider

      - alert: MqedgeProviderDown
        expr: mqedge_exhook_provider_loaded == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: hook server {{ $labels.endpoint }} of {{ $labels.upstream }} gets no calls"
          description: The hook server is disconnected, has not answered OnProviderLoaded, or does not support EMQX's version of the ExHook protocol.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeproviderdown

      - alert: MqedgeHookFallbacks
        expr: sum by (job, instance, upstream, hook) (rate(mqedge_exhook_fallbacks_total[5m])) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} {{ $labels.hook }} calls per second are answered according to on_failure"
          description: Clients are refused or accepted without checks, because no hook server answers in time.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehookfallbacks

      - alert: MqedgeHooksSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, upstream, method, le) (rate(mqedge_grpc_call_seconds_bucket{method!="other"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: 1 % of the {{ $labels.method }} calls take longer than {{ $value | humanizeDuration }}"
          description: An MQTT client waits for each of these calls.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehooksslow

      - alert: MqedgeHooksWait
        expr: min_over_time(mqedge_grpc_calls_waiting[2m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} calls of {{ $labels.upstream }} are waiting for a hook server"
          description: Every hook server already has as many calls as in_flight allows.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehookswait

      - alert: MqedgeEarlyAckDropped
        expr: sum by (job, instance, upstream, hook) (rate(mqedge_exhook_early_ack_dropped_total[10m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.hook }} notifications are lost"
          description: The notifications were acknowledged to EMQX but never delivered. The hook servers are too slow, or were unavailable for too long.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeearlyackdropped

      - alert: MqedgeHookDrift
        expr: mqedge_exhook_drift > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the hooks of {{ $value }} EMQX nodes differ from those that the hook servers of {{ $labels.upstream }} register"
          description: EMQX asks for the list of hooks only when it loads the exhook, so it does not call hooks that were added later.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehookdrift

  - name: mqedge-discovery
    rules:
      - alert: MqedgeGossipMembersLost
        expr: mqedge_gossip_members < max_over_time(mqedge_gossip_members[1h])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the number of gossip members has dropped to {{ $value }} within the last hour"
          description: Hosts have failed or were removed. The endpoints of unreachable members stay in use while they work.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgegossipmemberslost

      - alert: MqedgeGossipSplit
        expr: max by (job) (mqedge_gossip_members) - min by (job) (mqedge_gossip_members) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the edges of {{ $labels.job }} see different numbers of gossip members"
          description: The network between the edges is partitioned, or the gossip port is blocked in one direction.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgegossipsplit

      - alert: MqedgeEndpointsSuspected
        expr: mqedge_gossip_suspected > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} endpoints of {{ $labels.service }} are not announced by any live member"
          description: The endpoints stay in use while they work. Their agents may have died.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeendpointssuspected

      - alert: MqedgeGossipRefused
        expr: sum by (job, instance, reason) (rate(mqedge_gossip_refused_total[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: gossip from other hosts is refused with the reason {{ $labels.reason }}"
          description: Another host may use a different key, belong to another cluster, or have an address outside gossip.allow.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgegossiprefused

  - name: mqedge-configuration
    rules:
      - alert: MqedgeCertificateExpires
        expr: mqedge_certificate_expiry_seconds < 14 * 86400 and mqedge_certificate_expiry_seconds >= 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.certificate }} expires in {{ $value | humanizeDuration }}"
          description: mqedge loads renewed files within seconds, so the certificate in this file has not been renewed.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificateexpires

      - alert: MqedgeCertificateExpiresSoon
        expr: mqedge_certificate_expiry_seconds < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.certificate }} has expired or expires within two days (time left {{ $value | humanizeDuration }})"
          description: Devices that verify the certificate cannot connect once it has expired.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificateexpiressoon

      - alert: MqedgeCertificateReloadFailed
        expr: mqedge_certificate_reload_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the changed TLS files of {{ $labels.kind }} {{ $labels.name }} cannot be used"
          description: The previous files stay in use. The log shows the error.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificatereloadfailed

      - alert: MqedgeCertificateNotObtained
        expr: mqedge_acme_failed == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the automatic certificate {{ $labels.certificate }} cannot be obtained"
          description: The certificate is missing, or could not be renewed. `mqedge status` shows the reason.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificatenotobtained

      - alert: MqedgeReloadFailed
        expr: increase(mqedge_reloads_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a reload failed"
          description: The running configuration differs from the file on disk, and a restart would probably fail.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgereloadfailed

      - alert: MqedgeUpgradeFailed
        expr: increase(mqedge_upgrades_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an upgrade failed"
          description: The old process continues. A restart may fail for the same reason.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeupgradefailed

      - alert: MqedgeUpgradeStuck
        expr: mqedge_upgrade_in_progress == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an upgrade has not finished after 15 minutes"
          description: The old process still has connections.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeupgradestuck

  - name: mqedge-host
    rules:
      - alert: MqedgeMemoryShort
        expr: mqedge_memory_pressure == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: no new clients are accepted, because memory is short"
          description: Connected clients are not affected. New clients wait, or go to other edges.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgememoryshort

      - alert: MqedgeMemoryLow
        expr: mqedge_memory_used_bytes / mqedge_memory_limit_bytes > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the memory limit is in use"
          description: At 90 % of the limit, no new clients are accepted.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgememorylow

      - alert: MqedgeOpenFilesLow
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) mqedge_build_info
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the limit of open files is in use"
          description: Each connection needs two open files. Raise the limit.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeopenfileslow

      - alert: MqedgeCannotAccept
        expr: sum by (job, instance, listener) (rate(mqedge_accept_errors_total[5m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.listener }} cannot accept connections"
          description: The limit of open files has probably been reached. Clients wait in the kernel's queue.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecannotaccept

      - alert: MqedgeRelayStalled
        expr: increase(mqedge_relay_stalls_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an event loop was blocked for more than a second"
          description: The connections of that loop relayed no data during that time.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgerelaystalled

      - alert: MqedgeLogLost
        expr: |
          increase(mqedge_access_log_lines_total{result="lost"}[10m]) > 0
          or increase(mqedge_log_lines_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: log lines are lost"
          description: The disk, the syslog server or the program that reads the log is too slow.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeloglost

      # An upgrade starts a process too. A start without an upgrade resets the number of upgrades.
      - alert: MqedgeRestarted
        expr: |
          changes(process_start_time_seconds[1h])
          - on (job, instance) (
              changes(mqedge_upgrades_total{result="ok"}[1h]) - resets(mqedge_upgrades_total{result="ok"}[1h])
            ) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: started {{ $value }} times in an hour, not counting upgrades"
          description: Every such start disconnects all clients of this edge.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgerestarted

      - alert: MqedgeAbsent
        expr: absent(mqedge_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has no metrics from any mqedge"
          description: All edges are down, or their admin addresses cannot be scraped.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeabsent
