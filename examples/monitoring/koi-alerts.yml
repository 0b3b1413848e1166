# Alert rules for Prometheus: rule_files: [ koi-alerts.yml ]
groups:
  - name: koi
    rules:
      - alert: KoiNoMaster
        expr: sum by (cluster, group) (koi_master) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: There is no master in {{ $labels.cluster }}. "koi-admin get-cluster" shows why.
      # Prometheus scrapes the hosts one after the other, so two may briefly look like masters during a switchover.
      - alert: KoiTwoMasters
        expr: sum by (cluster, group) (koi_master) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Two hosts of {{ $labels.cluster }} report that they are master. Switch one of them off.
      - alert: KoiFailoverNotPossible
        expr: max by (cluster, group) (koi_failover_possible) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: No host could replace the master of {{ $labels.cluster }}. "koi-admin get-cluster" shows why.
      - alert: KoiCheckFails
        expr: koi_check_result{result="failed"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            The check {{ $labels.check }} of {{ $labels.service }} on {{ $labels.host }} in {{ $labels.cluster }} has
            failed. "koi-admin get-cluster" shows the remedy.
      - alert: KoiStandbyLags
        expr: koi_standby_lag_bytes > 2 ^ 30 or koi_standby_replay_lag_bytes > 2 ^ 30
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.service }} on {{ $labels.standby }} in {{ $labels.cluster }} is more than 1 GiB behind."
      - alert: KoiMarginSmall
        expr: koi_lost_lease_margin_seconds < 0.2
        labels: { severity: warning }
        annotations:
          summary: A master of {{ $labels.cluster }} was down only {{ $value }} s before another one could be promoted.
      - alert: KoiCertificateEnds
        expr: koi_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.host }} in {{ $labels.cluster }} expires within two weeks.
      - alert: KoiNotifyFails
        expr: increase(koi_notifications_failed_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.host }} could not send a notification. Its log has the reason."
