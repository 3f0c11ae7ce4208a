# The part of a prometheus.yml that is about mqedge.
rule_files:
  - mqedge.rules.yaml

scrape_configs:
  - job_name: mqedge                    # edges; those that gossip with each other share a job
    # With admin.protect_reads: true, each job needs a copy of admin.read_token_file:
    #authorization: {credentials_file: /etc/prometheus/read.token}
    static_configs:
      - targets: [edge-1.example.internal:9901, edge-2.example.internal:9901]
  - job_name: mqedge-agent              # apart from the edges, which are compared with each other
    static_configs:
      - targets: [broker-1.example.internal:9901, broker-2.example.internal:9901]
  - job_name: mqedge-sidecar            # for EMQX's hooks, beside each node
    static_configs:
      - targets: [emqx-1.example.internal:9901]
