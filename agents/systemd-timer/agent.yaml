summary: an existing systemd timer that runs its job only on the master
description: |
  Use this agent for a scheduled job that must run on only one host, such as renewing certificates. The *job* is the
  service that the timer starts. The timer must be installed on every host. koi starts it on the master, and stops it
  before another host becomes master. It does not change the unit files of the timer or the job.

  An enabled timer or job would also run when a standby boots, so koi disables both whenever it finds them enabled.
  `koi-setup hand-back` enables them again on the host that keeps the timer. A job that has `WantedBy=` with the
  `unit` of a `systemd-unit` service stays linked to that unit, because it starts only on the master.

  koi compares the local files of the timer and the job, their drop-ins and the job's programs between the hosts, and
  `koi-setup copy-config` copies them. If a difference is intentional, add `SERVICE.unit-file` to `runner.differs`.

  The master stores the time of the last run in the cluster, so that a new master does not repeat that run. However,
  if the master dies within seconds of starting a job, the next master may not know about the run, and may repeat it.
  Starting a job and recording it cannot be a single step, and recording it first would risk losing the run instead.
  So make the job safe to repeat.

  A run can become due while there is no master. If the timer has `Persistent=true`, the new master makes up for that
  run. Otherwise the run is skipped, as it would be during a reboot.

  If a timer has `OnBootSec=` or a similar setting, systemd would run the job as soon as the timer is started. To
  avoid that, a new master waits to start such a timer until the next run is due according to `OnUnitActiveSec=`,
  `OnUnitInactiveSec=` or `OnCalendar=`. Until then, the timer does not appear in `systemctl list-timers`, but
  koi-runner logs when it will start. If the timer also has `OnActiveSec=`, the first run is delayed further by that
  time.

  If the job is running when the master has to step down, what happens depends on the reason:
  - A switchover waits 7 seconds for the job, and is refused if the job is still running. To wait longer, set a
    timeout such as `before-demote: { timeout: 10m }`. koi then waits for 70% of that timeout.
  - A shutdown or `koi-admin demote` waits for a minute, and then stops the job.
  - In a forced switchover, or after a failure, koi stops the job.
  - If the master has lost its lease, koi kills the job within `timing.demoteGrace`.

  An interrupted job does not run again until its next scheduled time. When koi stops a job, it also kills the login
  sessions that the job has opened with `su`, `runuser -l` or `sudo -i`. To recognise them, it sets
  `TimerSlackNSec=` in a drop-in for the job. koi cannot stop work that the job has asked another program to do, such
  as a Docker container.

  In maintenance mode, a helper unit on the master, `koi-keeper-SERVICE`, stores each run in the cluster, and starts a
  waiting timer when its run is due.

  A failed job causes the `job-succeeds` warning, but no failover. If the timer or its job is missing on a standby,
  the `timer-can-start` check fails. koi stops the timer if it finds it active on a standby, and starts it again if
  somebody stops it on the master. To pause the timer, turn on maintenance mode, and then stop the timer. Do that even
  if the timer is not active yet, because it also stops the helper unit.

  koi refuses a timer that has no repeating schedule. It also refuses a timer whose job is meant to keep running. For
  such a job, use the `systemd-unit` agent with its `triggers` setting. koi assumes that a job is meant to keep
  running if:
  - koi already manages it as a service;
  - it has `RemainAfterExit=yes`, `Restart=always`, `Restart=on-success` or a socket;
  - it is enabled when you add the timer, and is not of `Type=oneshot`.

  At most 32 services in a group can store a value in the cluster, and each timer counts as one of them.
settings:
  unit:
    summary: the name of the timer; the `.timer` suffix is optional
    type: text
    required: true
    example: certbot.timer
example: |
  # systemctl disable --now certbot.timer, on every host
  agent: systemd-timer
  unit: certbot.timer
  status: { every: 2s }
  failed: { restarts: 3, failover: false }
