summary: an existing systemd unit that is active only on the master
description: |
  koi starts the unit on the master, and stops it before another host becomes master. A second unit, `base-unit`, is
  active on every host and starts first: for example a database that replicates everywhere, and is promoted by `unit`.
  The ending `.service` of both names is optional.

  While koi manages a unit, systemd does not restart it. It counts the unit as ended when its processes have ended, even
  with `RemainAfterExit=`, and stops it after koi-runner at a shutdown. A drop-in below /run/systemd/system sets this,
  from `start` to `stop`. If the unit fails on the master or is stopped by hand, another host takes over, unless
  `failed.restarts` or `failed.failover` say otherwise. A stop ends all of its processes, even with `KillMode=process`.

  A clean end is no failure if the unit has `Restart=always` or `on-success`, or a socket in `triggers`: koi starts it
  again after `RestartSec=`, under its lease, and not during maintenance. Clean means exit code 0, those of
  `SuccessExitStatus=`, or SIGTERM, SIGINT, SIGHUP or SIGPIPE. Among these, `RestartForceExitStatus=` and
  `RestartPreventExitStatus=` apply. An end by `RuntimeMaxSec=` is no failure either, if `Restart=` covers it. A unit
  that reaches its start limit has failed.

  On a standby, `unit-can-start` fails within 10 s if the unit is missing or masked, or lacks its program, user, group
  or a required `EnvironmentFile=`. koi skips files that may appear only on a master: those in /run and /tmp, and those
  outside of the system's directories that `ExecStartPre=`, a mount or a lower service could provide. koi warns if the
  unit's files or its package's version differ from the master's. To allow that, list `SERVICE.unit-file` or
  `SERVICE.unit-package` in `runner.differs`.

  `systemctl restart` on the master is no failure if it succeeds, but after 30 s the check `unit-active` makes the verdict
  DOWN until it has ended. koi notices a crash or a finished start by hand at once, through a unit `koi-notice-UNIT`. It
  notices `systemctl stop`, and a clean end without a restart, at the next status.

  A unit that already runs gets the drop-in without a restart, unless its status has a limit below 10 s.
  The check `unit-under-control` warns if it is enabled, lacks the drop-in, or if a later one sets `Restart=`. A standby with
  such a file cannot take over, and fails `unit-can-start`. If the master's `base-unit` fails, `base-unit-active` warns.
  To fail over then, give `unit` a `BindsTo=` on it.

  A start and a planned demotion may take as long as the unit's TimeoutStartSec and TimeoutStopSec allow, and up to 6
  minutes if these are infinity. `promote: { timeout: 20s }` in koi-service.yaml sets another limit. If the lease is
  lost, the unit has half of the remaining time to stop, about 0.35 s by default, and is then killed: it must survive a SIGKILL, as
  databases do. Slow commands of `ExecStop=` and `ExecStopPost=` are killed too. After the failure of a database in its
  group, the same happens after 0.75 s.

  The unit must be a service that works only through its own processes. That includes the units of init scripts, but not
  Type=oneshot, whose effect outlasts its processes; timers, sockets and targets, whose units continue without them; and
  units whose program runs elsewhere, as under Docker or after `su -`. The unit must be disabled, or systemd also
  starts it at boot. Use its own name, such as `ssh` instead of `sshd`, since disabling it can remove an alias. Another
  unit with `Wants=` can still start it on a standby: koi stops it at once, and logs how to prevent that. If an init
  script's daemon has several processes and no pid file, koi notices a failure only when all have ended. Keep the default
  timeout of the status, since systemd does not answer during a `daemon-reload`.

  If a script of the unit calls `su` or `runuser -l`, systemd moves that worker to a login session. While the script
  waits for it, a demotion kills the session too, and `unit-under-control` warns: the worker would outlive a crash or a
  kill of the unit. koi does not see a worker that `su` has left in the background. Use `runuser -u` instead.

  A container must stay inside its unit, as with podman's Quadlet: see guides/containers.md in the manual. The check
  `container-under-control` warns if it does not, and `image-present` fails on a standby that lacks the image.
settings:
  unit:
    summary: the service that is active only on the master
    type: text
    required: true
    example: nginx.service
  base-unit:
    summary: a service that is active on every host, and starts first
    type: text
    example: postgresql@15-main.service
  triggers:
    summary: the sockets, timers and path units that start `unit`; koi starts and stops them with it
    type: text
    many: true
    example: [gunicorn.socket]
example: |
  # systemctl disable --now nginx.service, on every host
  agent: systemd-unit
  unit: nginx.service
  status: { every: 1s }
