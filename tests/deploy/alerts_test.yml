# For "promtool test rules". A series has one value per minute.
rule_files: [../../deploy/alerts.yml]
tests:
  - name: a reboot is quiet, a long repair is not
    interval: 1m
    input_series:
      - {series: gostore_maintenance_redundant, values: 0x14 1x4 0x29 1x30}
    alert_rule_test:
      - {alertname: GostoreRedundancyIsReduced, eval_time: 14m}
      - alertname: GostoreRedundancyIsReduced
        eval_time: 40m
        exp_alerts:
          - exp_annotations: {summary: "the store is not fully redundant: do not replace a working disk"}
      - {alertname: GostoreRedundancyIsReduced, eval_time: 75m}

  - name: content on five data services is not at risk
    interval: 1m
    input_series:
      - {series: 'gostore_maintenance_degraded_contents{holders="five"}', values: 100x30}
      - {series: 'gostore_maintenance_degraded_contents{holders="four"}', values: 0x9 5x9 0x9}
      - {series: 'gostore_maintenance_degraded_contents{holders="fewer"}', values: 0x9 2x9 0x9}
    alert_rule_test:
      - {alertname: GostoreContentIsAtRisk, eval_time: 11m}
      - alertname: GostoreContentIsAtRisk
        eval_time: 12m
        exp_alerts:
          - exp_annotations: {summary: "7 blobs lack two data services or more: one more fault may lose them"}
      - {alertname: GostoreContentIsAtRisk, eval_time: 20m}

  - name: without maintenance nothing counts the shards, so its absence is an alert
    interval: 1m
    alert_rule_test:
      - alertname: GostoreMaintenanceIsLate
        eval_time: 5m
        exp_alerts:
          - exp_annotations: {summary: "maintenance has completed no pass for three intervals, or is not running"}

  - name: a broken file of accounts is an alert until it is fixed
    interval: 1m
    input_series:
      - {series: 'gostore_accounts_invalid{instance="api"}', values: 0 1x4 0x4}
    alert_rule_test:
      - alertname: GostoreAccountsAreInvalid
        eval_time: 3m
        exp_alerts:
          - exp_labels: {instance: api}
            exp_annotations: {summary: "api cannot read its accounts: removed keys may still work"}
      - {alertname: GostoreAccountsAreInvalid, eval_time: 7m}
