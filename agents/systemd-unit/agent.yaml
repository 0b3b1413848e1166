summary: an existing systemd unit that is active only on the master
description: |
  koi starts the unit on the master, and stops it before another host becomes master. In the manual,
  guides/systemd-unit.md shows the steps. Disable the unit, or systemd will also start it at boot. Refer to it by its
  real name, such as `ssh` instead of `sshd`, because disabling a unit can remove its aliases.

  The unit must do all its work in its own processes. That rules out timers, sockets, targets, services of
  Type=oneshot, and programs that run under Docker or after `su -`. To switch users, use `runuser -u` instead. Units
  that are generated from init scripts qualify, but without a pid file koi notices a failure only when all their
  processes have exited.

  While koi manages a unit, a drop-in under /run/systemd/system keeps systemd from restarting it, and overrides
  `RemainAfterExit=` and `KillMode=process`. Do not set `Restart=` in a drop-in that overrides koi's, because that
  host could then not take over.

  If the unit fails on the master, or somebody stops it by hand, another host takes over. `koi-setup add-service` sets
  `failed.restarts`, so that koi first tries to restart it. A successful `systemctl restart` does not count as a
  failure. Nor does a clean exit, if the unit has `Restart=always` or `Restart=on-success`, or if `triggers` includes
  a socket. koi then restarts the unit after `RestartSec=`. In maintenance mode, a unit that exits stays down until
  you start it.

  If `base-unit` fails on the master, koi only warns. If you want a failover in that case, make `unit` depend on it
  with `BindsTo=`.

  A start or a planned demotion may take as long as the unit's own timeouts allow, or 6 minutes if they are infinite.
  To use a different limit, set a timeout such as `promote: { timeout: 20s }`. A unit that has failed is killed after
  5 s, unless you set a timeout for `stop`. Keep the default status timeout, because systemd does not respond during a
  `daemon-reload`.

  If the master loses its lease, koi kills the unit after about 0.35 s by default. If a database in the same group
  fails, it does so after 0.75 s. The application must therefore be able to recover from a SIGKILL.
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
