# promtool test rules mqedge.rules_test.yaml
#
# Each alert fires for its problem, and none in normal operation.
rule_files: [mqedge.rules.yaml]
evaluation_interval: 1m

tests:
  - name: everything is broken
    interval: 1m
    input_series:
      - {series: 'mqedge_upstream_endpoint_up{job="mqedge",instance="edge-1",upstream="emqx",endpoint="a"}', values: '0x150'}
      - {series: 'mqedge_upstream_endpoint_up{job="mqedge",instance="edge-1",upstream="flaps",endpoint="b"}', values: '1x107 0 1 0 1 0 1 0 1 0 1 1x40'}
      - {series: 'mqedge_connections_refused_total{job="mqedge",instance="edge-1",listener="mqtts",reason="no_endpoint"}', values: '0+60x150'}
      - {series: 'mqedge_connections_refused_total{job="mqedge",instance="edge-1",listener="mqtts",reason="connect_rate"}', values: '0+60x150'}
      - {series: 'mqedge_connections_accepted_total{job="mqedge",instance="edge-1",listener="mqtts"}', values: '0+180x150'}
      - {series: 'mqedge_mqtt_connacks_total{job="mqedge",instance="edge-1",listener="mqtts",code="0"}', values: '0+60x150'}
      - {series: 'mqedge_mqtt_connacks_total{job="mqedge",instance="edge-1",listener="mqtts",code="135"}', values: '0+20x150'}
      - {series: 'mqedge_upstream_proxy_mismatch{job="mqedge",instance="edge-1",upstream="emqx",endpoint="a"}', values: '1x150'}
      - {series: 'mqedge_upstream_delivery_nodes{job="mqedge",instance="edge-1",upstream="emqx",verdict="outside"}', values: '1x150'}
      - {series: 'mqedge_upstream_delivery_nodes{job="mqedge",instance="edge-1",upstream="emqx",verdict="unchecked"}', values: '1x150'}
      - {series: 'mqedge_upstream_source_ports_used{job="mqedge",instance="edge-1",upstream="emqx",endpoint="a",source="10.0.0.1"}', values: '28000x150'}
      - {series: 'mqedge_upstream_source_ports{job="mqedge",instance="edge-1",upstream="emqx"}', values: '28232x150'}
      - {series: 'mqedge_exhook_provider_loaded{job="mqedge",instance="edge-1",upstream="hooks",endpoint="p"}', values: '0x150'}
      - {series: 'mqedge_exhook_fallbacks_total{job="mqedge",instance="edge-1",upstream="hooks",hook="client.authenticate"}', values: '0+10x150'}
      - {series: 'mqedge_grpc_call_seconds_bucket{job="mqedge",instance="edge-1",upstream="hooks",method="OnMessagePublish",code="OK",le="0.5"}', values: '0+60x150'}
      - {series: 'mqedge_grpc_call_seconds_bucket{job="mqedge",instance="edge-1",upstream="hooks",method="OnMessagePublish",code="OK",le="5"}', values: '0+90x150'}
      - {series: 'mqedge_grpc_call_seconds_bucket{job="mqedge",instance="edge-1",upstream="hooks",method="OnMessagePublish",code="OK",le="+Inf"}', values: '0+90x150'}
      - {series: 'mqedge_grpc_calls_waiting{job="mqedge",instance="edge-1",upstream="hooks"}', values: '7x150'}
      - {series: 'mqedge_exhook_early_ack_dropped_total{job="mqedge",instance="edge-1",upstream="hooks",hook="message.delivered"}', values: '0+5x150'}
      - {series: 'mqedge_exhook_drift{job="mqedge",instance="edge-1",upstream="hooks"}', values: '2x150'}
      - {series: 'mqedge_exhook_nodes{job="mqedge",instance="edge-1",upstream="hooks",hooks="missing"}', values: '1x150'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-1"}', values: '5x100 3x50'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-2"}', values: '5x150'}
      - {series: 'mqedge_gossip_suspected{job="mqedge",instance="edge-1",service="emqx"}', values: '1x150'}
      - {series: 'mqedge_gossip_refused_total{job="mqedge",instance="edge-1",reason="key"}', values: '0+1x150'}
      - {series: 'mqedge_certificate_expiry_seconds{job="mqedge",instance="edge-1",certificate="/old.pem"}', values: '864000-60x150'}
      - {series: 'mqedge_certificate_expiry_seconds{job="mqedge",instance="edge-1",certificate="/gone.pem"}', values: '-60x150'}
      - {series: 'mqedge_certificate_reload_failed{job="mqedge",instance="edge-1",kind="listener",name="mqtts"}', values: '1x150'}
      - {series: 'mqedge_reloads_total{job="mqedge",instance="edge-1",result="failed"}', values: '0x115 1x35'}
      - {series: 'mqedge_memory_pressure{job="mqedge",instance="edge-1"}', values: '1x150'}
      - {series: 'mqedge_memory_used_bytes{job="mqedge",instance="edge-1"}', values: '950x150'}
      - {series: 'mqedge_memory_limit_bytes{job="mqedge",instance="edge-1"}', values: '1000x150'}
      - {series: 'process_open_fds{job="mqedge",instance="edge-1"}', values: '900x150'}
      - {series: 'process_max_fds{job="mqedge",instance="edge-1"}', values: '1000x150'}
      - {series: 'mqedge_build_info{job="mqedge",instance="edge-1",version="1"}', values: '1x150'}
      - {series: 'mqedge_accept_errors_total{job="mqedge",instance="edge-1",listener="mqtts"}', values: '0+4x150'}
      - {series: 'mqedge_relay_stalls_total{job="mqedge",instance="edge-1"}', values: '0x115 1x35'}
      - {series: 'mqedge_access_log_lines_total{job="mqedge",instance="edge-1",result="lost"}', values: '0+10x150'}
      - {series: 'mqedge_log_lines_lost_total{job="mqedge",instance="edge-1"}', values: '0x150'}
      - {series: 'process_start_time_seconds{job="mqedge",instance="edge-1"}', values: '1000x90 1001x10 1002x10 1003x50'}
      - {series: 'mqedge_upgrades_total{job="mqedge",instance="edge-1",result="ok"}', values: '5x90 0x60'}
      - {series: 'mqedge_upgrades_total{job="mqedge",instance="edge-1",result="failed"}', values: '0x115 1x35'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="MqedgeCannotAccept"}', value: 1}
          - {labels: '{alertname="MqedgeCertificateExpires"}', value: 1}
          - {labels: '{alertname="MqedgeCertificateExpiresSoon"}', value: 1}
          - {labels: '{alertname="MqedgeCertificateReloadFailed"}', value: 1}
          - {labels: '{alertname="MqedgeClientsNotServed"}', value: 1}
          - {labels: '{alertname="MqedgeConnackFailures"}', value: 1}
          - {labels: '{alertname="MqedgeEarlyAckDropped"}', value: 1}
          - {labels: '{alertname="MqedgeEndpointDown"}', value: 1}
          - {labels: '{alertname="MqedgeEndpointFlapping"}', value: 1}
          - {labels: '{alertname="MqedgeEndpointsSuspected"}', value: 1}
          - {labels: '{alertname="MqedgeGossipMembersLost"}', value: 1}
          - {labels: '{alertname="MqedgeGossipRefused"}', value: 1}
          - {labels: '{alertname="MqedgeGossipSplit"}', value: 1}
          - {labels: '{alertname="MqedgeHookDrift"}', value: 1}
          - {labels: '{alertname="MqedgeHookFallbacks"}', value: 1}
          - {labels: '{alertname="MqedgeHooksSlow"}', value: 1}
          - {labels: '{alertname="MqedgeHooksWait"}', value: 1}
          - {labels: '{alertname="MqedgeLogLost"}', value: 1}
          - {labels: '{alertname="MqedgeManyRefused"}', value: 1}
          - {labels: '{alertname="MqedgeMemoryLow"}', value: 1}
          - {labels: '{alertname="MqedgeMemoryShort"}', value: 1}
          - {labels: '{alertname="MqedgeNoEndpointUp"}', value: 1}
          - {labels: '{alertname="MqedgeNoProvider"}', value: 1}
          - {labels: '{alertname="MqedgeNodeOutsideCluster"}', value: 1}
          - {labels: '{alertname="MqedgeNodeUnchecked"}', value: 1}
          - {labels: '{alertname="MqedgeNodeWithoutHooks"}', value: 1}
          - {labels: '{alertname="MqedgeOpenFilesLow"}', value: 1}
          - {labels: '{alertname="MqedgeProviderDown"}', value: 1}
          - {labels: '{alertname="MqedgeProxyProtocolMismatch"}', value: 1}
          - {labels: '{alertname="MqedgeRelayStalled"}', value: 1}
          - {labels: '{alertname="MqedgeReloadFailed"}', value: 1}
          - {labels: '{alertname="MqedgeRestarted"}', value: 1}
          - {labels: '{alertname="MqedgeSourcePortsLow"}', value: 1}
          - {labels: '{alertname="MqedgeStorm"}', value: 1}
          - {labels: '{alertname="MqedgeUpgradeFailed"}', value: 1}
    alert_rule_test:
      - alertname: MqedgeSourcePortsLow
        eval_time: 120m
        exp_alerts:
          - exp_labels: {severity: critical, job: mqedge, instance: edge-1, upstream: emqx, endpoint: a, source: 10.0.0.1}
            exp_annotations:
              summary: "edge-1: 99.18% of the source ports of 10.0.0.1 to a are in use"
              description: When no port is left, this edge cannot open more connections from that address to the endpoint.
              runbook_url: https://github.com/mqedge/mqedge/blob/main/docs/alerts.md#mqedgesourceportslow

  - name: nothing is broken
    interval: 1m
    input_series:
      - {series: 'mqedge_upstream_endpoint_up{job="mqedge",instance="edge-1",upstream="emqx",endpoint="a"}', values: '1x150'}
      - {series: 'mqedge_upstream_endpoint_up{job="mqedge",instance="edge-1",upstream="emqx",endpoint="b"}', values: '1x60 0x3 1x90'}
      - {series: 'mqedge_connections_refused_total{job="mqedge",instance="edge-1",listener="mqtts",reason="client_gone"}', values: '0+60x150'}
      - {series: 'mqedge_connections_refused_total{job="mqedge",instance="edge-1",listener="mqtts",reason="tls_failed"}', values: '0+6x150'}
      - {series: 'mqedge_connections_refused_total{job="mqedge",instance="edge-1",listener="mqtts",reason="connect_rate"}', values: '0x150'}
      - {series: 'mqedge_connections_refused_total{job="mqedge",instance="edge-1",listener="mqtts",reason="no_endpoint"}', values: '0x150'}
      - {series: 'mqedge_connections_accepted_total{job="mqedge",instance="edge-1",listener="mqtts"}', values: '0+180x150'}
      - {series: 'mqedge_mqtt_connacks_total{job="mqedge",instance="edge-1",listener="mqtts",code="0"}', values: '0+60x150'}
      - {series: 'mqedge_mqtt_connacks_total{job="mqedge",instance="edge-1",listener="mqtts",code="135"}', values: '0+2x150'}
      - {series: 'mqedge_upstream_proxy_mismatch{job="mqedge",instance="edge-1",upstream="emqx",endpoint="a"}', values: '0x150'}
      - {series: 'mqedge_upstream_delivery_nodes{job="mqedge",instance="edge-1",upstream="emqx",verdict="outside"}', values: '0x150'}
      - {series: 'mqedge_upstream_delivery_nodes{job="mqedge",instance="edge-1",upstream="emqx",verdict="down"}', values: '0x60 1x5 0x85'}
      - {series: 'mqedge_upstream_source_ports_used{job="mqedge",instance="edge-1",upstream="emqx",endpoint="a",source="10.0.0.1"}', values: '20000x150'}
      - {series: 'mqedge_upstream_source_ports{job="mqedge",instance="edge-1",upstream="emqx"}', values: '28232x150'}
      - {series: 'mqedge_exhook_provider_loaded{job="mqedge",instance="edge-1",upstream="hooks",endpoint="p"}', values: '1x150'}
      - {series: 'mqedge_exhook_provider_loaded{job="mqedge",instance="edge-1",upstream="hooks",endpoint="q"}', values: '1x60 0x3 1x90'}
      - {series: 'mqedge_exhook_fallbacks_total{job="mqedge",instance="edge-1",upstream="hooks",hook="client.authenticate"}', values: '8x150'}
      - {series: 'mqedge_grpc_call_seconds_bucket{job="mqedge",instance="edge-1",upstream="hooks",method="OnMessagePublish",code="OK",le="0.005"}', values: '0+90x150'}
      - {series: 'mqedge_grpc_call_seconds_bucket{job="mqedge",instance="edge-1",upstream="hooks",method="OnMessagePublish",code="OK",le="+Inf"}', values: '0+90x150'}
      - {series: 'mqedge_grpc_call_seconds_bucket{job="mqedge",instance="edge-1",upstream="other",method="other",code="OK",le="0.5"}', values: '0x150'}
      - {series: 'mqedge_grpc_call_seconds_bucket{job="mqedge",instance="edge-1",upstream="other",method="other",code="OK",le="+Inf"}', values: '0+90x150'}
      - {series: 'mqedge_grpc_calls_waiting{job="mqedge",instance="edge-1",upstream="hooks"}', values: '0 3 0 4x2 0x145'}
      - {series: 'mqedge_exhook_early_ack_dropped_total{job="mqedge",instance="edge-1",upstream="hooks",hook="message.delivered"}', values: '0x150'}
      - {series: 'mqedge_exhook_drift{job="mqedge",instance="edge-1",upstream="hooks"}', values: '2x50 0x100'}
      - {series: 'mqedge_exhook_nodes{job="mqedge",instance="edge-1",upstream="hooks",hooks="missing"}', values: '0x150'}
      - {series: 'mqedge_exhook_nodes{job="mqedge",instance="edge-1",upstream="hooks",hooks="unconfirmed"}', values: '3x150'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-1"}', values: '3x20 5x130'}
      - {series: 'mqedge_gossip_members{job="mqedge",instance="edge-2"}', values: '3x20 5x130'}
      - {series: 'mqedge_gossip_suspected{job="mqedge",instance="edge-1",service="emqx"}', values: '0x150'}
      - {series: 'mqedge_certificate_expiry_seconds{job="mqedge",instance="edge-1",certificate="/new.pem"}', values: '7776000-60x150'}
      - {series: 'mqedge_certificate_reload_failed{job="mqedge",instance="edge-1",kind="listener",name="mqtts"}', values: '0x150'}
      - {series: 'mqedge_reloads_total{job="mqedge",instance="edge-1",result="failed"}', values: '1x150'}
      - {series: 'mqedge_reloads_total{job="mqedge",instance="edge-1",result="ok"}', values: '0+1x150'}
      - {series: 'mqedge_memory_pressure{job="mqedge",instance="edge-1"}', values: '0x150'}
      - {series: 'mqedge_memory_used_bytes{job="mqedge",instance="edge-1"}', values: '500x150'}
      - {series: 'mqedge_memory_limit_bytes{job="mqedge",instance="edge-1"}', values: '1000x150'}
      - {series: 'process_open_fds{job="mqedge",instance="edge-1"}', values: '100x150'}
      - {series: 'process_max_fds{job="mqedge",instance="edge-1"}', values: '1000x150'}
      - {series: 'process_open_fds{job="another",instance="x"}', values: '1000x150'}
      - {series: 'process_max_fds{job="another",instance="x"}', values: '1000x150'}
      - {series: 'mqedge_build_info{job="mqedge",instance="edge-1",version="1"}', values: '1x150'}
      - {series: 'mqedge_accept_errors_total{job="mqedge",instance="edge-1",listener="mqtts"}', values: '3x150'}
      - {series: 'mqedge_relay_stalls_total{job="mqedge",instance="edge-1"}', values: '0x150'}
      - {series: 'mqedge_access_log_lines_total{job="mqedge",instance="edge-1",result="lost"}', values: '10x150'}
      - {series: 'mqedge_log_lines_lost_total{job="mqedge",instance="edge-1"}', values: '0x150'}
      - {series: 'process_start_time_seconds{job="mqedge",instance="edge-1"}', values: '1000x70 1001x10 1002x10 1003x10 1004x50'}
      - {series: 'mqedge_upgrades_total{job="mqedge",instance="edge-1",result="ok"}', values: '5x70 6x10 7x10 8x10 9x50'}
      - {series: 'mqedge_upgrades_total{job="mqedge",instance="edge-1",result="failed"}', values: '1x150'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 120m
        exp_samples: []

  - name: there is no mqedge
    interval: 1m
    input_series:
      - {series: 'up{job="mqedge",instance="edge-1"}', values: '0x10'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="MqedgeAbsent"}', value: 1}

  - name: an edge stays unready, and another only drains
    interval: 1m
    input_series:
      - {series: 'mqedge_ready{instance="unready"}', values: '0x10'}
      - {series: 'mqedge_ready{instance="drains"}', values: '1x3 0x2'}
      - {series: 'mqedge_ready{instance="ready"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="MqedgeNotReady",instance="unready"}', value: 1}

  - name: each upstream that takes no clients has one alert
    interval: 1m
    input_series:
      - {series: 'mqedge_upstream_endpoints{upstream="empty",state="up"}', values: '0x3'}
      - {series: 'mqedge_upstream_endpoints{upstream="drained",state="up"}', values: '0x3'}
      - {series: 'mqedge_upstream_endpoint_up{upstream="drained",endpoint="a"}', values: '1x3'}
      - {series: 'mqedge_upstream_endpoints{upstream="drained-or-down",state="up"}', values: '0x3'}
      - {series: 'mqedge_upstream_endpoint_up{upstream="drained-or-down",endpoint="a"}', values: '1x3'}
      - {series: 'mqedge_upstream_endpoint_up{upstream="drained-or-down",endpoint="b"}', values: '0x3'}
      - {series: 'mqedge_upstream_endpoints{upstream="down",state="up"}', values: '0x3'}
      - {series: 'mqedge_upstream_endpoint_up{upstream="down",endpoint="a"}', values: '0x3'}
      - {series: 'mqedge_upstream_endpoints{upstream="one-drained",state="up"}', values: '1x3'}
      - {series: 'mqedge_upstream_endpoint_up{upstream="one-drained",endpoint="a"}', values: '1x3'}
      - {series: 'mqedge_upstream_endpoint_up{upstream="one-drained",endpoint="b"}', values: '1x3'}
    promql_expr_test:
      - expr: count by (alertname, upstream) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 0m
        exp_samples: []
      - expr: count by (alertname, upstream) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MqedgeUpstreamEmpty",upstream="empty"}', value: 1}
          - {labels: '{alertname="MqedgeUpstreamEmpty",upstream="drained"}', value: 1}
          - {labels: '{alertname="MqedgeUpstreamEmpty",upstream="drained-or-down"}', value: 1}
          - {labels: '{alertname="MqedgeNoEndpointUp",upstream="down"}', value: 1}

  - name: EMQX is slow, later the edge, and clients always
    interval: 1m
    input_series:
      - {series: 'mqedge_connack_part_seconds_bucket{part="client",le="1"}', values: '0x60'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="client",le="5"}', values: '0+100x60'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="client",le="+Inf"}', values: '0+100x60'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="emqx",le="1"}', values: '0+90x20 1900+100x39'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="emqx",le="5"}', values: '0+100x60'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="emqx",le="+Inf"}', values: '0+100x60'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="edge",le="1"}', values: '0+100x30 3090+90x29'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="edge",le="5"}', values: '0+100x60'}
      - {series: 'mqedge_connack_part_seconds_bucket{part="edge",le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - expr: count by (alertname, part) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, part) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="MqedgeConnackSlow",part="emqx"}', value: 1}
      - expr: count by (alertname, part) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 30m
        exp_samples: []
      - expr: count by (alertname, part) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="MqedgeConnackSlow",part="edge"}', value: 1}

  - name: upgrades and orders of certificates may take some minutes
    interval: 1m
    input_series:
      - {series: 'mqedge_upgrade_in_progress{instance="stuck"}', values: '1x20'}
      - {series: 'mqedge_upgrade_in_progress{instance="slow"}', values: '1x10 0x10'}
      - {series: 'mqedge_acme_failed{instance="stuck"}', values: '1x20'}
      - {series: 'mqedge_acme_failed{instance="slow"}', values: '1x10 0x10'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", alertname!="MqedgeAbsent"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="MqedgeUpgradeStuck",instance="stuck"}', value: 1}
          - {labels: '{alertname="MqedgeCertificateNotObtained",instance="stuck"}', value: 1}
