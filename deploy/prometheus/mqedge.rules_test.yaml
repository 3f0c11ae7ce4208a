# promtool test rules mqedge.rules_test.yaml
#
# Each alert fires for its problem, and none in normal operation.
rule_files: [mqedge.rules.yaml]
evaluation_interval: 1m

tests:
  - name: everything is broken
    interval: 1m
    input_series:
      - {series: 'mqedge_problems{job="mqedge",instance="edge-1",kind="logins_failing",severity="critical"}', values: '1x150'}
      - {series: 'mqedge_problems{job="mqedge",instance="edge-1",kind="near_limit",severity="warning"}', values: '2x150'}
      - {series: 'mqedge_problems{job="mqedge",instance="edge-1",kind="endpoint_down",severity="warning"}', values: '0x107 1 0 1 0 1 0 1 0 1 0x40'}
      - {series: 'mqedge_build_info{job="mqedge",instance="edge-1",version="2"}', values: '1x150'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-1"}', values: '5x100 3x50'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-2"}', values: '5x150'}
      - {series: 'process_start_time_seconds{job="mqedge",instance="edge-1"}', values: '1000x90 1001x10 1002x10 1003x50'}
      - {series: 'mqedge_upgrades_total{job="mqedge",instance="edge-1",result="ok"}', values: '5x90 0x60'}
    promql_expr_test:
      - expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="MqedgeCritical",kind="logins_failing",severity="critical"}', value: 1}
          - {labels: '{alertname="MqedgeWarning",kind="near_limit",severity="warning"}', value: 1}
          - {labels: '{alertname="MqedgeProblemFlapping",kind="endpoint_down",severity="warning"}', value: 1}
          - {labels: '{alertname="MqedgeGossipSplit",severity="warning"}', value: 1}
          - {labels: '{alertname="MqedgeRestarted",severity="warning"}', value: 1}

  - name: a node restarts, and the edge is upgraded three times
    interval: 1m
    input_series:
      - {series: 'mqedge_problems{job="mqedge",instance="edge-1",kind="logins_failing",severity="critical"}', values: '0x150'}
      - {series: 'mqedge_problems{job="mqedge",instance="edge-1",kind="endpoint_down",severity="warning"}', values: '0x100 1x3 0x50'}
      - {series: 'mqedge_build_info{job="mqedge",instance="edge-1",version="2"}', values: '1x150'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-1"}', values: '5x150'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-2"}', values: '5x150'}
      - {series: 'process_start_time_seconds{job="mqedge",instance="edge-1"}', values: '1000x90 1001x10 1002x10 1003x50'}
      - {series: 'mqedge_upgrades_total{job="mqedge",instance="edge-1",result="ok"}', values: '0x90 1x10 2x10 3x50'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[2h])
        eval_time: 120m
        exp_samples: []

  - name: nothing is scraped
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="MqedgeAbsent"}', value: 1}
