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
  electors_heard: metric(
    'gauge',
    'The number of electors that this one is in contact with, including itself.',
  ),
  epoch: metric('gauge', 'The number of the last promotion.'),
  maintenance: metric('gauge', 'Whether the cluster is in maintenance.'),
  verdict: metric('gauge', 'Whether the verdict is ready, blocked, down or unknown.', 'state'),
  verdict_impact: metric(
    'gauge',
    'What a blocked verdict means: not-serving, no-failover or risky-failover.',
    'impact',
  ),
  verdict_reason: metric(
    'gauge',
    'One sample for each cause that keeps the verdict from being ready; `subject` is the host on which it lies.',
    'code',
    'impact',
    'subject',
    'service',
  ),
  failover_possible: metric(
    'gauge',
    'Whether koi is confident that another host would take over if the master failed.',
  ),
  takeover_seconds: metric(
    'gauge',
    "The estimated duration of a takeover if the master's host died; present only while a takeover is possible.",
  ),
  failovers_total: metric(
    'counter',
    'The number of times that the master has changed since this koi-elector started.',
    'planned',
  ),
  runner_heard: metric(
    'gauge',
    'Whether this elector is in contact with the koi-runner of this host.',
  ),
  peer_heard: metric(
    'gauge',
    'Whether this elector is in contact with the koi-elector or the koi-runner of a host.',
    'peer',
    'daemon',
  ),
  lease_left_seconds: metric(
    'gauge',
    "The time that was left on this host's lease when its koi-runner last reported.",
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
    'The number of times that a failed service was restarted in place since this host booted.',
    'service',
  ),
  in_sync_hosts: metric(
    'gauge',
    'How many hosts together have every confirmed commit of a service, the master included.',
    'service',
  ),
  standby_lag_bytes: metric(
    'gauge',
    "Replication lag: how much of this master's data a standby does not have on disk yet.",
    'service',
    'standby',
  ),
  standby_lag_seconds: metric(
    'gauge',
    'For a service with files: the age of the oldest write on this master that a standby may be missing.',
    'service',
    'standby',
  ),
  standby_replay_lag_bytes: metric(
    'gauge',
    "Replication lag: how much of this master's data a standby has not replayed yet.",
    'service',
    'standby',
  ),
  read_replica_state: metric(
    'gauge',
    'Whether a read replica is unready, serving, delayed or paused; 0 for all if it is not responding.',
    'service',
    'replica',
    'state',
  ),
  check_result: metric(
    'gauge',
    "Whether the result of a service's check is passed, warning or failed.",
    'service',
    'check',
    'result',
  ),
  check_age_seconds: metric(
    'gauge',
    "How long ago a service's check was last run.",
    'service',
    'check',
  ),
  status_age_seconds: metric(
    'gauge',
    "The age of the status result that reported a service's checks, lag and progress.",
    'service',
  ),
  progress_active: metric(
    'gauge',
    'Whether a service has a long-running task in progress, such as copying data.',
    'service',
  ),
  progress_done_bytes: metric(
    'gauge',
    "How much of a service's long-running task is done.",
    'service',
  ),
  progress_expected_bytes: metric(
    'gauge',
    "The total size of a service's long-running task.",
    'service',
  ),
  script_duration_seconds: metric(
    'histogram',
    'How long the scripts of services take; the values are up to ten seconds old.',
    'service',
    'action',
  ),
  loop_lag_seconds: metric(
    'gauge',
    'The longest recent delay of a daemon, for example on a busy host; for koi-runner, in the last ten minutes.',
    'daemon',
  ),
  certificate_expiry_timestamp_seconds: metric(
    'gauge',
    'When the certificate of this host expires.',
  ),
  notifications_failed_total: metric(
    'counter',
    'The number of notifications that could not be delivered.',
  ),
  build_info: metric(
    'gauge',
    'The version of koi, and the commit of its build.',
    'version',
    'commit',
  ),
};

export type MetricName = keyof typeof METRICS;
