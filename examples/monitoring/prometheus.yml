# A configuration of Prometheus for an ensemble of three. See MONITORING in pactfs-operations(7).
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The replicas. Each ensemble needs a job of its own, with a name that begins with "pactfs".
  - job_name: pactfs
    static_configs:
      - targets: ["10.0.0.1:7381", "10.0.0.2:7381", "10.0.0.3:7381"]

  # The node exporter of each host that has a mount.
  - job_name: node
    static_configs:
      - targets: ["10.0.0.1:9100"]
