# Add this to a Prometheus in the same namespace, and mount the secret bank-metrics-tls at /tls/metrics.
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: actorphysics-bank   # the alerts look for jobs that begin with "actorphysics"
    scrape_interval: 15s
    scheme: https
    tls_config:
      ca_file: /tls/metrics/ca.crt
      cert_file: /tls/metrics/tls.crt
      key_file: /tls/metrics/tls.key
      server_name: node-1.bank    # the nodes share one certificate
    static_configs:               # unlike a discovered pod, a listed one is missed when it is gone
      - targets: ["bank-1.bank-nodes:9100", "bank-2.bank-nodes:9100", "bank-3.bank-nodes:9100"]
