# Made of deploy/prometheus/mqedge.rules.yaml, which is the place to change: `go test ./deploy -update` writes this file.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: mqedge
spec:
  groups:
    # Each edge decides what its problems are. The label kind says which one it has.
    - name: mqedge-problems
      rules:
        - alert: MqedgeCritical
          expr: mqedge_problems{severity="critical"} > 0
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.instance }}: {{ $labels.kind }}"
            description: Clients are not served, or soon will not be. `mqedge status` on that edge shows the details and the remedy.
            runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/on-call.md#mqedgecritical

        - alert: MqedgeWarning
          expr: mqedge_problems{severity="warning"} > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.instance }}: {{ $labels.kind }}"
            description: Clients are served, but more slowly or at a higher risk. `mqedge status` on that edge shows the details and the remedy.
            runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/on-call.md#mqedgewarning

        - alert: MqedgeProblemFlapping
          expr: resets(mqedge_problems[30m]) > 4 and min_over_time(mqedge_problems[30m]) == 0
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.instance }}: {{ $labels.kind }} has come and gone {{ $value }} times in 30 minutes"
            description: The problem may never last long enough for another alert. `mqedge events` shows each time.
            runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/on-call.md#mqedgeproblemflapping

    # These are the problems that an edge cannot report itself.
    - name: mqedge-processes
      rules:
        - alert: MqedgeGossipSplit
          expr: max by (job) (mqedge_gossip_members) - min by (job) (mqedge_gossip_members) > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "the edges of {{ $labels.job }} see different numbers of gossip members"
            description: The network between the edges is partitioned, or the gossip port is blocked in one direction.
            runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/on-call.md#mqedgegossipsplit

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
            runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/on-call.md#mqedgerestarted

        - alert: MqedgeAbsent
          expr: absent(mqedge_build_info)
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: "Prometheus has no metrics from any mqedge"
            description: All edges are down, or their admin addresses cannot be scraped.
            runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/on-call.md#mqedgeabsent
