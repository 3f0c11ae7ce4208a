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
          description: Load balancers send no clients here. `mqedge health` prints the reason.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenotready

      - alert: MqedgeNoEndpointUp
        expr: max by (job, instance, upstream) (mqedge_upstream_endpoint_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: no endpoint of {{ $labels.upstream }} is up"
          description: Clients and calls of this upstream are not served by this edge.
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
          description: None was discovered, or all that work are draining.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeupstreamempty

      - alert: MqedgeClientsNotServed
        expr: |
          sum by (job, instance, listener) (
            rate(mqedge_connections_refused_total{reason=~"no_endpoint|upstream_failed|upstream_declined|local_limit"}[5m])
          ) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.listener }} finds no endpoint for {{ $value | humanize }} clients a second"
          description: Clients that did nothing wrong are refused, since no endpoint took them or this host is at a limit.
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
          description: Limits, failed TLS handshakes, or what is no MQTT.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgemanyrefused

      - alert: MqedgeStorm
        expr: |
          sum by (job, instance, listener) (
            rate(mqedge_connections_refused_total{reason=~"connect_rate|handshake_rate|max_half_open"}[5m])
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: more clients come to {{ $labels.listener }} than its queues hold"
          description: They try again, so this ends by itself when the queues are long enough for the storm.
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
          description: CONNACK with another code than 0.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeconnackfailures

      # Slow networks of clients cause no alert.
      - alert: MqedgeConnackSlow
        expr: histogram_quantile(0.99, sum by (job, instance, listener, part, le) (rate(mqedge_connack_part_seconds_bucket{part!="client"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: 1 % of the clients of {{ $labels.listener }} wait over {{ $value | humanizeDuration }} for {{ $labels.part }}"
          description: The label part tells whether the edge or EMQX delays the CONNACK.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeconnackslow

  - name: mqedge-endpoints
    rules:
      - alert: MqedgeEndpointDown
        expr: mqedge_upstream_endpoint_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: endpoint {{ $labels.endpoint }} of {{ $labels.upstream }} is down"
          description: It gets no connections from this edge; the others carry its share.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeendpointdown

      - alert: MqedgeEndpointFlapping
        expr: changes(mqedge_upstream_endpoint_up[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: endpoint {{ $labels.endpoint }} of {{ $labels.upstream }} went up or down {{ $value }} times in 15 minutes"
          description: Each time its clients may come back through the others.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeendpointflapping

      - alert: MqedgeProxyProtocolMismatch
        expr: mqedge_upstream_proxy_mismatch == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: PROXY protocol is on at one side only towards {{ $labels.endpoint }}"
          description: No client of this endpoint gets a CONNACK.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeproxyprotocolmismatch

      - alert: MqedgeSourcePortsLow
        expr: mqedge_upstream_source_ports_used / on (job, instance, upstream) group_left () mqedge_upstream_source_ports > 0.9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the source ports of {{ $labels.source }} to {{ $labels.endpoint }} are in use"
          description: Without a free port the endpoint cannot be connected to from that address.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgesourceportslow

  - name: mqedge-hooks
    rules:
      - alert: MqedgeNodeWithoutHooks
        expr: mqedge_exhook_nodes{hooks="missing"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} EMQX nodes run without the hooks of {{ $labels.upstream }}"
          description: They may accept every client, unchecked, until they have loaded their hooks.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenodewithouthooks

      - alert: MqedgeNoProvider
        expr: max by (job, instance, upstream) (mqedge_exhook_provider_loaded) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: no provider of {{ $labels.upstream }} is there"
          description: EMQX keeps its hooks, and every call is answered by on_failure.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgenoprovider

      - alert: MqedgeProviderDown
        expr: mqedge_exhook_provider_loaded == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: provider {{ $labels.endpoint }} of {{ $labels.upstream }} gets no calls"
          description: It is gone, hangs at OnProviderLoaded, or does not know EMQX's version of the protocol.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeproviderdown

      - alert: MqedgeHookFallbacks
        expr: sum by (job, instance, upstream, hook) (rate(mqedge_exhook_fallbacks_total[5m])) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} {{ $labels.hook }} a second are answered by on_failure"
          description: Clients are refused, or let in unasked, because no provider answers in time.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehookfallbacks

      - alert: MqedgeHooksSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, upstream, method, le) (rate(mqedge_grpc_call_seconds_bucket{method!="other"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: 1 % of {{ $labels.method }} take longer than {{ $value | humanizeDuration }}"
          description: A client of EMQX waits for each of these calls.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehooksslow

      - alert: MqedgeHooksWait
        expr: min_over_time(mqedge_grpc_calls_waiting[2m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} hooks of {{ $labels.upstream }} wait for a provider with room"
          description: All providers have as many calls as in_flight allows.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehookswait

      - alert: MqedgeEarlyAckDropped
        expr: sum by (job, instance, upstream, hook) (rate(mqedge_exhook_early_ack_dropped_total[10m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.hook }} notifications are lost"
          description: EMQX was answered early, and no provider got them. They are too slow, or were away for too long.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeearlyackdropped

      - alert: MqedgeHookDrift
        expr: mqedge_exhook_drift > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} EMQX nodes know of other hooks than the providers of {{ $labels.upstream }}"
          description: EMQX asks for the hooks only when it begins, so it does not call the new ones.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgehookdrift

  - name: mqedge-discovery
    rules:
      - alert: MqedgeGossipMembersLost
        expr: mqedge_gossip_members < max_over_time(mqedge_gossip_members[1h])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} members of gossip are left, fewer than an hour ago"
          description: Hosts that died, or were taken away. What they announced stays in use while it works.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgegossipmemberslost

      - alert: MqedgeGossipSplit
        expr: max by (job) (mqedge_gossip_members) - min by (job) (mqedge_gossip_members) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the edges of {{ $labels.job }} do not see the same members of gossip"
          description: The network between them is cut, or a port of gossip is blocked in one direction.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgegossipsplit

      - alert: MqedgeEndpointsSuspected
        expr: mqedge_gossip_suspected > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} endpoints of {{ $labels.service }} are announced by nobody alive"
          description: They are in use for as long as they work.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeendpointssuspected

      - alert: MqedgeGossipRefused
        expr: sum by (job, instance, reason) (rate(mqedge_gossip_refused_total[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: gossip is refused, {{ $labels.reason }}"
          description: Another key, another cluster, an address outside of gossip.allow.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgegossiprefused

  - name: mqedge-configuration
    rules:
      - alert: MqedgeCertificateExpires
        expr: mqedge_certificate_expiry_seconds < 14 * 86400 and mqedge_certificate_expiry_seconds >= 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.certificate }} expires in {{ $value | humanizeDuration }}"
          description: A renewed file would have been noticed within seconds, so the renewal did not happen.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificateexpires

      - alert: MqedgeCertificateExpiresSoon
        expr: mqedge_certificate_expiry_seconds < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.certificate }} expires in {{ $value | humanizeDuration }}, or has"
          description: With an expired certificate no device connects.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificateexpiressoon

      - alert: MqedgeCertificateReloadFailed
        expr: mqedge_certificate_reload_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the changed TLS files of {{ $labels.kind }} {{ $labels.name }} cannot be used"
          description: The old ones are in use, until they expire.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificatereloadfailed

      - alert: MqedgeCertificateNotObtained
        expr: mqedge_acme_failed == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the automatic certificate {{ $labels.certificate }} cannot be obtained"
          description: It is missing, or is not renewed. `mqedge status` shows the reason.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecertificatenotobtained

      - alert: MqedgeReloadFailed
        expr: increase(mqedge_reloads_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a reload failed"
          description: The file on disk is not what is running, and the next start will fail.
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
          summary: "{{ $labels.instance }}: no clients are accepted, for want of memory"
          description: Those that are connected stay. New ones wait, or go to other edges.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgememoryshort

      - alert: MqedgeMemoryLow
        expr: mqedge_memory_used_bytes / mqedge_memory_limit_bytes > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the memory is in use"
          description: At 90 % no more clients are accepted.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgememorylow

      - alert: MqedgeOpenFilesLow
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) mqedge_build_info
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the open files are in use"
          description: Each connection takes two.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeopenfileslow

      - alert: MqedgeCannotAccept
        expr: sum by (job, instance, listener) (rate(mqedge_accept_errors_total[5m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.listener }} cannot accept, for want of open files"
          description: Clients wait in the kernel's queue.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgecannotaccept

      - alert: MqedgeRelayStalled
        expr: increase(mqedge_relay_stalls_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an event loop was at one turn for over a second"
          description: Its connections stood still meanwhile.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgerelaystalled

      - alert: MqedgeLogLost
        expr: |
          increase(mqedge_access_log_lines_total{result="lost"}[10m]) > 0
          or increase(mqedge_log_lines_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: log lines are lost"
          description: The disk or the reader of the pipe is too slow.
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
          summary: "Prometheus sees no mqedge at all"
          description: All edges are gone, or their admin addresses cannot be scraped.
          runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgeabsent
