# Stories for `promtool test rules`: each alert fires after its time, and not for a short disturbance.
rule_files: [../../../examples/monitoring/koi-alerts.yml]
tests:
  - name: the master's host dies at minute 5, and the cluster loses its majority at minute 30
    interval: 1m
    input_series:
      - { series: 'up{job="koi",instance="a"}', values: 1x4 0x40 }
      - { series: 'koi_leader{cluster="shop",host="b"}', values: 0x4 1x24 0x15 }
      - { series: 'koi_failovers_total{cluster="shop",host="b",planned="false"}', values: 0x4 1x40 }
      - { series: 'koi_failovers_total{cluster="shop",host="c",planned="false"}', values: 0x4 1x40 }
      - { series: 'koi_peer_heard{cluster="shop",host="b",peer="a",daemon="koi-elector"}', values: 1x4 0x40 }
      - { series: 'koi_peer_heard{cluster="shop",host="b",peer="a",daemon="koi-runner"}', values: 1x4 0x40 }
      - { series: 'koi_in_sync_hosts{cluster="shop",host="b",service="db"}', values: 2x4 1x40 }
      - { series: 'koi_leader{cluster="shop",host="a"}', values: 1x4 stale }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS', exp_samples: [] }
      - eval_time: 8m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="KoiFailover"}', value: 1 }
          - { labels: '{alertname="KoiHostMissing"}', value: 2 }
          - { labels: '{alertname="KoiNoMetrics"}', value: 1 }
          - { labels: '{alertname="KoiNoStandbyInSync"}', value: 1 }
      - eval_time: 32m
        expr: count by (alertname) (ALERTS{alertstate="firing",alertname=~"KoiFailover|KoiNoLeader"})
        exp_samples: [{ labels: '{alertname="KoiNoLeader"}', value: 1 }]

  - name: the master's disk is full from minute 5
    interval: 1m
    input_series:
      - { series: 'koi_verdict{cluster="shop",host="a",state="ready"}', values: 1x4 0x5 }
      - { series: 'koi_verdict{cluster="shop",host="a",state="down"}', values: 0x4 1x5 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS', exp_samples: [] }
      - eval_time: 7m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="KoiDown"}', value: 1 }]

  - name: a watchdog fails for a moment at minute 2, and for good from minute 5
    interval: 1m
    input_series:
      - { series: 'koi_watchdog_state{cluster="shop",host="b",state="idle"}', values: 1 1 0 1 1 0x5 }
      - { series: 'koi_watchdog_state{cluster="shop",host="b",state="failed"}', values: 0 0 1 0 0 1x5 }
    promql_expr_test:
      - { eval_time: 2m, expr: 'ALERTS{alertstate="firing"}', exp_samples: [] }
      - eval_time: 7m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="KoiWatchdogFailed"}', value: 1 }]

  - name: a switchover, a short restart, a host that alone hears nobody, and a long lease
    interval: 1m
    input_series:
      - { series: 'up{job="koi",instance="a"}', values: 1x4 0 1x20 }
      - { series: 'koi_failovers_total{cluster="shop",host="b",planned="true"}', values: 0x4 1x20 }
      - { series: 'koi_peer_heard{cluster="shop",host="b",peer="a",daemon="koi-runner"}', values: 1x4 0 1x20 }
      - { series: 'koi_peer_heard{cluster="shop",host="c",peer="a",daemon="koi-runner"}', values: 0x25 }
      - { series: 'koi_in_sync_hosts{cluster="shop",host="b",service="db"}', values: 2x4 1 2x20 }
      - { series: 'koi_in_sync_hosts{cluster="shop",host="c",service="db"}', values: 1x25 }
      - { series: 'koi_leader{cluster="shop",host="b"}', values: 1x25 }
      - { series: 'koi_takeover_seconds{cluster="shop",host="b"}', values: 12x25 }
    promql_expr_test:
      - { eval_time: 25m, expr: 'count_over_time(ALERTS{alertstate="firing"}[25m])', exp_samples: [] }

  - name: a standby falls behind
    interval: 1m
    input_series:
      - { series: 'koi_takeover_seconds{cluster="shop",host="a"}', values: 3x4 10x20 }
      - { series: 'koi_standby_replay_lag_bytes{cluster="shop",host="a",standby="b"}', values: 0x4 2e9x20 }
      - { series: 'koi_check_result{cluster="shop",host="b",check="disk",result="failed"}', values: 0x4 1x20 }
    promql_expr_test:
      - eval_time: 16m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="KoiCheckFails"}', value: 1 }
          - { labels: '{alertname="KoiStandbyLags"}', value: 1 }
          - { labels: '{alertname="KoiTakeoverSlow"}', value: 1 }
