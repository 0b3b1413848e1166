summary: an existing systemd unit that is active only on the master
description: |
  koi starts the unit on the master, and stops it before another host becomes master. You can also name a second unit,
  `base-unit`, which is active on every host and starts first. For example, `base-unit` could be a database that
  replicates to every host, and `unit` the service that promotes it. In both names, the `.service` suffix is optional.

  While koi manages a unit, a drop-in under /run/systemd/system changes how systemd treats it. koi creates the drop-in
  when it starts the service, and removes it when it stops the service. With the drop-in, systemd:
  - does not restart the unit;
  - considers the unit inactive once its processes have exited, even with `RemainAfterExit=`;
  - terminates all of the unit's processes when the unit is stopped, even with `KillMode=process`;
  - stops the unit only after koi-runner when the host shuts down.

  If the unit fails on the master, or somebody stops it by hand, another host takes over. You can change this with
  `failed.restarts` or `failed.failover`.

  A clean exit does not count as a failure if the unit has `Restart=always` or `Restart=on-success`, or if `triggers`
  includes a socket. koi then restarts the unit after `RestartSec=`, provided that the host still holds its lease and
  maintenance mode is off. An exit is clean if the exit code is 0 or is listed in `SuccessExitStatus=`, or if the
  signal was SIGTERM, SIGINT, SIGHUP or SIGPIPE. koi honours `RestartForceExitStatus=` and
  `RestartPreventExitStatus=`, but only for clean exits. Reaching `RuntimeMaxSec=` is not a failure either, if the
  unit's `Restart=` setting covers that case. Reaching the start limit is a failure.

  koi checks that each standby could start the unit. The `unit-can-start` check fails within 10 s if the unit is
  missing or masked, or if its executable, user, group or a required `EnvironmentFile=` does not exist. The check
  ignores files that might appear only once the host is master. These are files in /run and /tmp, and any files
  outside the system directories if they could be provided by `ExecStartPre=`, a mount or a service with a lower
  priority.

  koi compares the units' local files, their drop-ins and the programs that they start between the hosts, and
  `koi-setup copy-config` copies them. See operation/same-application.md in the manual. koi also warns if a standby has
  another version of the unit's package. If a difference is intentional, add `SERVICE.unit-file` or
  `SERVICE.unit-package` to `runner.differs`.

  You can run `systemctl restart` on the master: as long as the restart succeeds, it does not count as a failure. If
  it takes more than 30 s, the `unit-active` check fails, and koi reports DOWN until the restart has finished.

  A helper unit, `koi-notice-UNIT`, notifies koi immediately when the unit crashes or when a manual start completes.
  In contrast, koi notices `systemctl stop`, or a clean exit that calls for no restart, only at the next status check.

  If the unit is already running when koi takes it over, koi adds the drop-in without restarting the unit. To add the
  drop-in in this way, koi needs a status timeout of at least 10 s. The `unit-under-control` check warns if the unit
  is enabled, if the drop-in is missing, or if another drop-in overrides koi's by setting `Restart=`. A standby with
  such an overriding drop-in cannot take over, and fails the `unit-can-start` check.

  If `base-unit` exits on the master, koi restarts it at the next status check if its `Restart=` setting calls for
  that. If it has failed, the `base-unit-active` check only warns. If you want a failover in that case, make `unit`
  depend on `base-unit` with `BindsTo=`.

  In maintenance mode, a unit that exits stays down, whatever its `Restart=` setting. koi starts nothing in that mode,
  and systemd must not restart the unit, because it cannot know whether the host is still master. Run
  `systemctl start` on the master if you need the unit before maintenance ends.

  A start or a planned demotion may take as long as the unit's TimeoutStartSec or TimeoutStopSec allows, or up to 6
  minutes if that is set to infinity. To use a different limit, set a timeout such as `promote: { timeout: 20s }` in
  koi-service.yaml.

  A unit that has failed does not get that long, because no host can start it until its processes are gone. After a
  crash or a failed start, koi kills the remaining processes after 5 s, and so each `ExecStopPost=` command that takes
  longer. It does the same if the unit has failed its health check and does not stop. To give such a unit more time to
  stop, set a timeout such as `stop: { timeout: 1m }`.

  If the master loses its lease, the unit must stop within half of the time that is left for its demotion, which by
  default gives it about 0.35 s. After that, koi kills it, along with any slow `ExecStop=` or `ExecStopPost=`
  commands. The application must therefore be able to recover from a SIGKILL, as databases do. If a database in the
  same group fails, koi kills the unit in the same way after 0.75 s.

  The unit must be a service that does all its work in its own processes. Units that are generated from init scripts
  qualify, but if such a daemon has several processes and no pid file, koi notices a failure only when all of them
  have exited. These units do not qualify:
  - services of Type=oneshot, because their effect outlasts their processes;
  - timers, sockets and targets, because the units that they start keep running without them;
  - services whose program runs outside the unit, for example under Docker or after `su -`.

  Disable the unit, or systemd will also start it at boot. Refer to it by its real name, such as `ssh` instead of
  `sshd`, because disabling a unit can remove its aliases. Even a disabled unit can be started on a standby by another
  unit's `Wants=`. If that happens, koi stops it immediately, and logs how to prevent it.

  Keep the default status timeout, because systemd does not respond during a `daemon-reload`.

  If one of the unit's scripts starts a worker with `su` or `runuser -l`, systemd moves that worker out of the unit
  and into a login session. koi notes these sessions at each status, and kills them when it stops the unit, even after
  a crash. To recognise them, it sets the unit's `TimerSlackNSec=`. systemd itself never stops such a session, so the
  `unit-under-control` check warns about them. Use `runuser -u` instead.

  If the unit runs a container, the container's processes must stay inside the unit, as they do with podman's Quadlet.
  Otherwise, the `container-under-control` check warns. The `image-present` check fails on a standby that does not
  have the image. See guides/containers.md in the manual.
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
    summary: the sockets, timers and path units that start `unit`; koi starts and stops them together with it
    type: text
    many: true
    example: [gunicorn.socket]
example: |
  # systemctl disable --now nginx.service, on every host
  agent: systemd-unit
  unit: nginx.service
  status: { every: 1s }
