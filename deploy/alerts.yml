# Alert rules for Prometheus: name this file under `rule_files`. They fit all five phases. Scrape the
# servers of one cluster in a job named `quintet`. docs/operations/monitoring.md explains the metrics.
groups:
  - name: quintet
    rules:
      - alert: QuintetDown
        expr: up{job="quintet"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer: start it, or replace it."
      - alert: QuintetNoTargets
        expr: absent(up{job="quintet"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The job quintet has no target: check the servers, and how Prometheus discovers them."
      - alert: QuintetUnhealthy
        expr: quintet_healthy == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No write can succeed at {{ $labels.instance }}: its /healthz says why."
      - alert: QuintetNoWrites
        expr: count by (job) (up{job="quintet"}) unless count by (job) (quintet_healthy == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No replica takes writes."
      - alert: QuintetPeerMissing
        expr: quintet_peer_connected == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reach replica {{ $labels.peer }}."
      - alert: QuintetDiskRefused
        expr: quintet_disk_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is no member: add it, or stop it."
      - alert: QuintetFrequentElections
        expr: changes(quintet_raft_term[15m]) + changes(quintet_paxos_round[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees frequent elections: check the network and the disks."
      - alert: QuintetLagging
        expr: quintet_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stays behind its leader."
      - alert: QuintetWriteInDoubt
        expr: quintet_in_doubt_oldest_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "A key is locked at {{ $labels.instance }}: start or remove its coordinator."
      - alert: QuintetSlowSyncs
        expr: histogram_quantile(0.99, rate(quintet_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow."
      - alert: QuintetDiskAlmostFull
        # A replica fills much of its volume by design, and knows what it lacks. With a fixed --snapshot-every,
        # it does not: the free space must then hold a snapshot, and at least two segments.
        expr: >
          quintet_disk_missing_bytes > 0
          or (
            (quintet_disk_free_bytes < quintet_store_bytes or quintet_disk_free_bytes < 64 * 1024 * 1024)
            and quintet_disk_bytes > 0
            unless quintet_disk_needed_bytes > 0
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} may soon lack space for a snapshot: enlarge its volume, or delete keys."
      - alert: QuintetStoreFull
        expr: quintet_store_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is at --memory-max: delete keys, or raise it."
      - alert: QuintetClockSkew
        expr: abs(quintet_clock_skew_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong: check its NTP."
      - alert: QuintetCertificateEndsSoon
        expr: quintet_certificate_end_seconds > 0 and quintet_certificate_end_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends within 14 days, or has ended."
      - alert: QuintetReloadFailed
        expr: quintet_reload_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused its new certificate, password or secret: its log says why."
      - alert: QuintetRefusesConnections
        expr: increase(quintet_connections_refused_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses clients: raise --connections-max or its limit of descriptors."
      - alert: QuintetDropsLogLines
        expr: increase(quintet_log_lines_dropped_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk of the log of {{ $labels.instance }} is slow or full."
