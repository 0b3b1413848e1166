summary: an existing systemd timer that runs its job only on the master
description: |
  Use this agent for a scheduled job that must run on one host only, such as the renewal of certificates. The timer must
  be installed and disabled on every host. koi starts it on the master, and stops it before another host becomes master.
  The *job* is the service that the timer starts. koi changes neither unit's files.

  The master stores the time of the last run in the cluster, so a new master does not repeat it. With `Persistent=true`,
  the new master catches up a run that was due while there was no master. Without it, that run is skipped, as it would be
  during a reboot. If the master dies within seconds of starting a job, the next one may not know of that run, and repeat it.

  systemd would run a timer with `OnBootSec=` or a similar setting as soon as it is started. So a new master starts such
  a timer only when its next run is due, according to `OnUnitActiveSec=`, `OnUnitInactiveSec=` or `OnCalendar=`. Until then,
  `systemctl list-timers` does not show it, and koi-runner's log has the time. `OnActiveSec=` delays that first run further.

  A switchover waits 7 seconds for a running job, and is then refused. To wait longer, set
  `before-demote: { timeout: 10m }`, of which koi uses 70%. A shutdown or `koi-admin demote` waits for a minute. After that
  wait, in a forced switchover, and after a failure, koi stops the job. After a lost lease it kills the job within
  `timing.demoteGrace`. An interrupted job is not repeated before its next regular run.

  A failed job causes the warning `job-succeeds`, and no failover. If a standby lacks the timer or its job, the check
  `timer-can-start` fails. koi stops a timer that is active on a standby, and starts one that was stopped on the master.
  To pause it, stop it during maintenance.

  koi refuses a timer without a repeating schedule. It also refuses one whose job is meant to keep running: a service that koi
  manages already, that has `RemainAfterExit=yes`, `Restart=always`, `Restart=on-success` or a socket, or that is enabled
  and not of `Type=oneshot`. Use the agent `systemd-unit` and its setting `triggers` for those.

  Each timer counts as one of the 32 services of a group that can store a value.
settings:
  unit:
    summary: the timer; the ending `.timer` is optional
    type: text
    required: true
    example: certbot.timer
example: |
  # systemctl disable --now certbot.timer, on every host
  agent: systemd-timer
  unit: certbot.timer
  status: { every: 2s }
  failed: { restarts: 3, failover: false }
