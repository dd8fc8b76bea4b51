# Prometheus watches three servers. Write the names of your machines into `targets`, and put alerts.yml beside this file.
global:
  scrape_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: roundtable
    scheme: https
    # Prometheus does not know the authority of the cluster. Remove this if the servers have public certificates.
    tls_config: { insecure_skip_verify: true }
    static_configs:
      # The port is 443 after `roundtable init --domain`. Otherwise it is that of --advertise, by default 7001.
      - targets: ["host1.chat.example.org:443", "host2.chat.example.org:443", "host3.chat.example.org:443"]
