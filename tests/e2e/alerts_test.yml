# For `promtool test rules`. Each rule of deploy/alerts.yml fires for the server `bad`, and not for
# `good`, whose values are just within the limits, or are those of a phase without the thing.
rule_files: [../../deploy/alerts.yml]
evaluation_interval: 30s
tests:
  - name: each trouble fires its alert
    interval: 1m
    input_series:
      - {series: 'up{job="quintet",instance="bad"}', values: '0x20'}
      - {series: 'up{job="quintet",instance="good"}', values: '1x20'}
      - {series: 'quintet_healthy{job="quintet",instance="bad"}', values: '0x20'}
      - {series: 'quintet_healthy{job="quintet",instance="good"}', values: '1x18 0 1'}
      - {series: 'quintet_peer_connected{job="quintet",instance="bad",peer="2"}', values: '0x20'}
      - {series: 'quintet_peer_connected{job="quintet",instance="good",peer="2"}', values: '1x18 0 0'}
      - {series: 'quintet_disk_refused{job="quintet",instance="bad"}', values: '1x20'}
      - {series: 'quintet_disk_refused{job="quintet",instance="good"}', values: '0x20'}
      - {series: 'quintet_raft_term{job="quintet",instance="bad"}', values: '1+1x20'}
      - {series: 'quintet_raft_term{job="quintet",instance="good"}', values: '1x10 2x10'}
      - {series: 'quintet_paxos_round{job="quintet",instance="bad"}', values: '0x20'}
      - {series: 'quintet_paxos_round{job="quintet",instance="good"}', values: '0x20'}
      - {series: 'quintet_lag_entries{job="quintet",instance="bad"}', values: '20000x20'}
      - {series: 'quintet_lag_entries{job="quintet",instance="good"}', values: '9000x20'}
      - {series: 'quintet_in_doubt_oldest_seconds{job="quintet",instance="bad"}', values: '0+60x20'}
      - {series: 'quintet_in_doubt_oldest_seconds{job="quintet",instance="good"}', values: '2x20'}
      - {series: 'quintet_sync_seconds_bucket{job="quintet",instance="bad",le="0.25"}', values: '0+90x20'}
      - {series: 'quintet_sync_seconds_bucket{job="quintet",instance="good",le="0.25"}', values: '0+100x20'}
      - {series: 'quintet_sync_seconds_bucket{job="quintet",instance="bad",le="0.5"}', values: '0+100x20'}
      - {series: 'quintet_sync_seconds_bucket{job="quintet",instance="good",le="0.5"}', values: '0+100x20'}
      - {series: 'quintet_sync_seconds_bucket{job="quintet",instance="bad",le="+Inf"}', values: '0+100x20'}
      - {series: 'quintet_sync_seconds_bucket{job="quintet",instance="good",le="+Inf"}', values: '0+100x20'}
      - {series: 'quintet_disk_missing_bytes{job="quintet",instance="bad"}', values: '20000000x20'}
      - {series: 'quintet_disk_bytes{job="quintet",instance="good"}', values: '0x20'}
      - {series: 'quintet_disk_free_bytes{job="quintet",instance="good"}', values: '0x20'}
      - {series: 'quintet_store_full{job="quintet",instance="bad"}', values: '1x20'}
      - {series: 'quintet_store_full{job="quintet",instance="good"}', values: '0x20'}
      - {series: 'quintet_clock_skew_seconds{job="quintet",instance="bad"}', values: '-3x20'}
      - {series: 'quintet_clock_skew_seconds{job="quintet",instance="good"}', values: '0.5x20'}
      - {series: 'quintet_certificate_end_seconds{job="quintet",instance="bad"}', values: '1000000x20'}
      - {series: 'quintet_certificate_end_seconds{job="quintet",instance="good"}', values: '0x20'}
      - {series: 'quintet_reload_failed{job="quintet",instance="bad"}', values: '0x9 1x10'}
      - {series: 'quintet_reload_failed{job="quintet",instance="good"}', values: '1x9 0x10'}
      - {series: 'quintet_connections_refused_total{job="quintet",instance="bad"}', values: '0+1x20'}
      - {series: 'quintet_connections_refused_total{job="quintet",instance="good"}', values: '7x20'}
      - {series: 'quintet_log_lines_dropped_total{job="quintet",instance="bad"}', values: '0+1x20'}
      - {series: 'quintet_log_lines_dropped_total{job="quintet",instance="good"}', values: '7x20'}
      - {series: 'quintet_certificate_end_seconds{job="quintet",instance="renewed"}', values: '2000000x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuintetDown",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetUnhealthy",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetPeerMissing",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetDiskRefused",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetFrequentElections",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetLagging",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetWriteInDoubt",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetSlowSyncs",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetDiskAlmostFull",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetStoreFull",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetClockSkew",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetCertificateEndsSoon",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetReloadFailed",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetRefusesConnections",instance="bad"}', value: 1}
          - {labels: '{alertname="QuintetDropsLogLines",instance="bad"}', value: 1}

  - name: a cluster without a healthy replica is critical, also when none answers
    interval: 1m
    input_series:
      - {series: 'up{job="quintet",instance="a"}', values: '1x9 0x9'}
      - {series: 'quintet_healthy{job="quintet",instance="a"}', values: '1x4 0x4 stale'}
    alert_rule_test:
      - {alertname: QuintetNoWrites, eval_time: 4m, exp_alerts: []}
      - alertname: QuintetNoWrites
        eval_time: 7m
        exp_alerts: &no_writes
          - exp_labels: {job: quintet, severity: critical}
            exp_annotations: {summary: No replica takes writes.}
      - {alertname: QuintetNoWrites, eval_time: 18m, exp_alerts: *no_writes}

  - name: a disk is almost full by the replica's own measure, or else if no snapshot fits
    interval: 1m
    input_series:
      - {series: 'quintet_store_bytes{job="quintet",instance="planned"}', values: '100000000x20'}
      - {series: 'quintet_disk_bytes{job="quintet",instance="planned"}', values: '470000000x20'}
      - {series: 'quintet_disk_free_bytes{job="quintet",instance="planned"}', values: '22000000x20'}
      - {series: 'quintet_disk_needed_bytes{job="quintet",instance="planned"}', values: '492000000x20'}
      - {series: 'quintet_disk_missing_bytes{job="quintet",instance="planned"}', values: '0x20'}
      - {series: 'quintet_store_bytes{job="quintet",instance="quota"}', values: '100000000x20'}
      - {series: 'quintet_disk_bytes{job="quintet",instance="quota"}', values: '200000000x20'}
      - {series: 'quintet_disk_free_bytes{job="quintet",instance="quota"}', values: '9000000000x20'}
      - {series: 'quintet_disk_needed_bytes{job="quintet",instance="quota"}', values: '492000000x20'}
      - {series: 'quintet_disk_missing_bytes{job="quintet",instance="quota"}', values: '192000000x20'}
      - {series: 'quintet_store_bytes{job="quintet",instance="fixed"}', values: '100000000x20'}
      - {series: 'quintet_disk_bytes{job="quintet",instance="fixed"}', values: '800000000x20'}
      - {series: 'quintet_disk_free_bytes{job="quintet",instance="fixed"}', values: '170000000x20'}
      - {series: 'quintet_disk_needed_bytes{job="quintet",instance="fixed"}', values: '0x20'}
      - {series: 'quintet_store_bytes{job="quintet",instance="fixed_short"}', values: '100000000x20'}
      - {series: 'quintet_disk_bytes{job="quintet",instance="fixed_short"}', values: '800000000x20'}
      - {series: 'quintet_disk_free_bytes{job="quintet",instance="fixed_short"}', values: '90000000x20'}
      - {series: 'quintet_disk_needed_bytes{job="quintet",instance="fixed_short"}', values: '0x20'}
      - {series: 'quintet_store_bytes{job="quintet",instance="old"}', values: '100000000x20'}
      - {series: 'quintet_disk_bytes{job="quintet",instance="old"}', values: '386000000x20'}
      - {series: 'quintet_disk_free_bytes{job="quintet",instance="old"}', values: '106000000x20'}
      - {series: 'quintet_store_bytes{job="quintet",instance="old_short"}', values: '1000000x20'}
      - {series: 'quintet_disk_bytes{job="quintet",instance="old_short"}', values: '300000000x20'}
      - {series: 'quintet_disk_free_bytes{job="quintet",instance="old_short"}', values: '40000000x20'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuintetDiskAlmostFull",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{instance="quota"}', value: 1}
          - {labels: '{instance="fixed_short"}', value: 1}
          - {labels: '{instance="old_short"}', value: 1}

  - name: a job whose targets have all vanished is critical
    interval: 1m
    input_series:
      - {series: 'up{job="quintet",instance="a"}', values: '1x4 stale'}
      - {series: 'up{job="other",instance="b"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuintetNoTargets",severity="critical"}', value: 1}
