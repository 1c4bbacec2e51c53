# Prometheus for docker-compose.yml: both coordinators, and the rules beside this file.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: ["*rules.yml"]

# With the profile `alerts`.
alerting:
  alertmanagers:
    - static_configs: [{targets: ["alertmanager:9093"]}]

scrape_configs:
  - job_name: leasehold
    static_configs:
      - targets: ["coordinator-1:9464", "coordinator-2:9464"]
  # For a forwarder's own metrics, which no alert needs. Give each application's forwarders a job of their own.
  # - job_name: leasehold-forwarder
  #   static_configs: [{targets: ["forwarder:9464"]}]
