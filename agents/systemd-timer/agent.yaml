summary: an existing systemd timer that runs its job only on the master
description: |
  The *job* is the service that the timer starts. Install both on every host. koi disables them, and starts the timer
  only on the master. A failed job causes the `job-succeeds` warning, but no failover. The warning clears at the next
  run, or when you run `systemctl reset-failed`.

  A new master knows when the job last ran. However, if the master dies within seconds of starting the job, the next
  one may repeat that run, so make the job safe to repeat. A run that becomes due while there is no master is skipped,
  unless the timer has `Persistent=true`.

  A timer with `OnBootSec=` or a similar setting would run the job as soon as it is started. A new master therefore
  waits to start such a timer until the next run is due. Until then, the timer does not appear in
  `systemctl list-timers`.

  A switchover waits 7 s for a running job, and is then refused. If you set a timeout such as
  `before-demote: { timeout: 10m }`, it waits for 70% of that time. A shutdown or `koi-admin demote` stops the job
  after a minute, and a forced switchover or a failure does not wait for it. An interrupted job does not run again
  until its next scheduled time. koi cannot stop work that the job has handed to another program, such as Docker.

  To pause the timer, turn on maintenance mode, and then stop the timer. Do that even if the timer is not active yet,
  because koi would otherwise start it when its run is due.

  For a job that is meant to keep running, use the `systemd-unit` agent with its `triggers` setting.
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
