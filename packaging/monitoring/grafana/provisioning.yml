# Copy to /etc/grafana/provisioning/dashboards/bellwether.yml and restart Grafana.
apiVersion: 1
providers:
  - name: bellwether
    type: file
    folder: Bellwether
    options:
      path: /usr/share/bellwether/grafana/dashboards
