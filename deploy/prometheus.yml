# For a Prometheus on the same machine as the services: debug addresses are on loopback. The ports are those of the
# systemd units. With several machines, load the rules only on the server that gets the metrics of all: a machine
# whose maintenance stands by has no gostore_maintenance_* series.
global:
  scrape_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: gostore-api
    static_configs:
      - targets: [localhost:6071]
  - job_name: gostore-data
    static_configs:
      - targets: [localhost:17001, localhost:17002, localhost:17003]
  - job_name: gostore-maintenance
    static_configs:
      - targets: [localhost:6081]
