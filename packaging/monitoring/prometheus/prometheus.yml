# A sample configuration for Prometheus; see /usr/share/doc/bellwether/operate/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # One job for each cluster. The alert rules need its name to begin with "bellwether".
  - job_name: bellwether
    static_configs:
      # metrics.listen of every controller node.
      - targets: ["192.0.2.1:9090", "192.0.2.2:9090", "192.0.2.3:9090"]
