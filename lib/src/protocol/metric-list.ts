// Describes the metrics, for Prometheus and for docs/reference/metrics.md.

/** Describes one metric. `labels` are those besides cluster, host and group. */
function metric(type: 'gauge' | 'counter' | 'histogram', help: string, ...labels: string[]) {
  return { type, help, labels };
}

/** All metrics, by their names without the prefix `koi_`. */
export const METRICS = {
  master: metric('gauge', 'Whether this host is the master.'),
  leader: metric('gauge', 'Whether the elector of this host is the leader.'),
  electors: metric('gauge', 'The number of electors in the cluster.'),
  electors_heard: metric('gauge', 'The number of electors that this one hears, including itself.'),
  epoch: metric('gauge', 'The number of the last promotion.'),
  maintenance: metric('gauge', 'Whether the cluster is in maintenance.'),
  verdict: metric('gauge', 'Whether the verdict is ready, blocked, down or unknown.', 'state'),
  verdict_impact: metric(
    'gauge',
    'What a blocked verdict means: not-serving, no-failover or risky-failover.',
    'impact',
  ),
  failover_possible: metric(
    'gauge',
    'Whether another host would take over if the master failed, without any doubt.',
  ),
  takeover_seconds: metric(
    'gauge',
    'About how long a takeover would take if the host of the master died; only while one is possible.',
  ),
  failovers_total: metric(
    'counter',
    'Changes of the master since this koi-elector started.',
    'planned',
  ),
  runner_heard: metric('gauge', 'Whether this elector hears the koi-runner of this host.'),
  peer_heard: metric(
    'gauge',
    'Whether this elector hears the koi-elector or the koi-runner of a host.',
    'peer',
    'daemon',
  ),
  lease_left_seconds: metric(
    'gauge',
    'The remaining lease of this host at the last report of its koi-runner.',
  ),
  lost_lease_margin_seconds: metric(
    'gauge',
    'The time between the last demotion after a lost lease and the next possible promotion.',
  ),
  watchdog_state: metric(
    'gauge',
    'Whether the watchdog of this host is armed, idle or failed; only if runner.watchdog is set.',
    'state',
  ),
  service_state: metric(
    'gauge',
    'The state of a service: 1 for the current state, 0 for all others.',
    'service',
    'state',
  ),
  service_restarts_total: metric(
    'counter',
    'Restarts of a service in place after its failures, since this host booted.',
    'service',
  ),
  in_sync_hosts: metric(
    'gauge',
    'How many hosts together have every confirmed commit of a service, the master included.',
    'service',
  ),
  standby_lag_bytes: metric(
    'gauge',
    'Replication lag: how much of the data of this master a standby does not have on disk yet.',
    'service',
    'standby',
  ),
  standby_lag_seconds: metric(
    'gauge',
    'For a service with files: the age of the oldest write of this master that a standby may lack.',
    'service',
    'standby',
  ),
  standby_replay_lag_bytes: metric(
    'gauge',
    'Replication lag: how much of the data of this master a standby has not replayed yet.',
    'service',
    'standby',
  ),
  read_replica_state: metric(
    'gauge',
    'Whether a read replica is unready, serving, delayed or paused; 0 for all if it is not heard.',
    'service',
    'replica',
    'state',
  ),
  check_result: metric(
    'gauge',
    'Whether the result of a check of a service is passed, warning or failed.',
    'service',
    'check',
    'result',
  ),
  check_age_seconds: metric(
    'gauge',
    'How long ago a check of a service was tried.',
    'service',
    'check',
  ),
  status_age_seconds: metric(
    'gauge',
    'The age of the status that has reported the checks, lags and progress of a service.',
    'service',
  ),
  progress_active: metric(
    'gauge',
    'Whether a service does long work, such as a copy of the data.',
    'service',
  ),
  progress_done_bytes: metric(
    'gauge',
    'How much of the long work of a service is done.',
    'service',
  ),
  progress_expected_bytes: metric(
    'gauge',
    'The whole size of the long work of a service.',
    'service',
  ),
  script_duration_seconds: metric(
    'histogram',
    'How long scripts of services take; up to ten seconds old.',
    'service',
    'action',
  ),
  loop_lag_seconds: metric(
    'gauge',
    'The longest recent delay of a daemon, as on a busy host; for koi-runner within ten minutes.',
    'daemon',
  ),
  certificate_expiry_timestamp_seconds: metric(
    'gauge',
    'When the certificate of this host expires.',
  ),
  notifications_failed_total: metric('counter', 'Notifications that were given up.'),
  build_info: metric(
    'gauge',
    'The version of koi, and the commit of its build.',
    'version',
    'commit',
  ),
};

export type MetricName = keyof typeof METRICS;
