# An example of Prometheus's configuration. Name all JobManagers: only the leader answers with
# metrics, and the others count as down.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - weir.rules.yaml

scrape_configs:
  - job_name: weir
    follow_redirects: false # a standby redirects to the leader, which would then be counted twice
    # params: {level: [job]}  # for a large cluster: nothing of single tasks
    # With TLS and tokens:
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/weir-ca.pem}
    # authorization: {credentials_file: /etc/prometheus/weir.token}
    static_configs:
      - targets: ["127.0.0.1:8081"]
