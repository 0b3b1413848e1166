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
      - alert: KoiDown
        expr: max by (cluster, group) (koi_verdict{state="down"}) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: A service of {{ $labels.cluster }} does not serve its clients. "koi-admin get-cluster" shows why.
      - alert: KoiFailoverNotPossible
        expr: max by (cluster, group) (koi_failover_possible) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A failover of {{ $labels.cluster }} is impossible or in doubt. "koi-admin get-cluster" shows why.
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
      - alert: KoiWatchdogFailed
        expr: koi_watchdog_state{state="failed"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The watchdog would not reset {{ $labels.host }} in {{ $labels.cluster }}. "koi-admin get-cluster" shows why.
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
      - alert: KoiNoLeader
        expr: max by (cluster) (koi_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The electors of {{ $labels.cluster }} have no leader, so no host can be master.
      - alert: KoiFailover
        expr: max by (cluster) (increase(koi_failovers_total{planned="false"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: There was a failover in {{ $labels.cluster }}. "koi-admin why" shows the cause.
      # One host that is cut off hears nobody, so a host is missing only if no other one hears it. koi forgets a
      # silent runner after timing.forgetAfter, and then only KoiNoMetrics is left.
      - alert: KoiHostMissing
        expr: max by (cluster, peer, daemon) (koi_peer_heard) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.daemon }} on {{ $labels.peer }} in {{ $labels.cluster }} does not answer."
      # The only rule that needs the name of the job, and the only one that fires if all hosts are down.
      - alert: KoiNoMetrics
        expr: up{job="koi"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Prometheus gets no metrics from {{ $labels.instance }}.
      # Only the leader's count is certain to be new.
      - alert: KoiNoStandbyInSync
        expr: max by (cluster, group, service) (koi_in_sync_hosts and on (cluster, host) koi_leader == 1) < 2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Only one host of {{ $labels.cluster }} has the last commits of {{ $labels.service }}.
      # Above timing.takeoverLimit there is no sample, and KoiFailoverNotPossible fires.
      - alert: KoiTakeoverSlow
        expr: max by (cluster, group) (koi_takeover_seconds - min_over_time(koi_takeover_seconds[1d])) > 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A takeover in {{ $labels.cluster }} would take {{ $value | humanizeDuration }} longer than usual.
