summary: a program that runs in the foreground and has no systemd unit
description: |
  koi starts the program on the master, or on every host, and stops it again. Its output goes to koi's log. If the
  program ends by itself, the service has failed: the host is no longer master, and koi starts the program again after
  `recovery.delay`, up to `recovery.attempts` times in a row.

  For a worker that exits with 0 after each batch, write `restart: on-success`. koi then starts it again after
  `restart-delay`, on the master only under its lease. It has failed if it needs more than 5 starts within 10 s.

  The program must not go into the background: all its work must end with it. koi runs it without a shell, with exactly
  the given arguments, in a session of its own. To stop the program, koi sends `stop-signal`. After half of the script's
  time, koi kills the program and everything that it has started; if the lease is lost, that is after about 0.35 s by default. If
  the program needs a minute to stop, write `demote: { timeout: 2m }` in koi-service.yaml. Its start may take any time,
  since koi does not wait for it.

  When the program ends, koi kills its remaining processes at once, also behind `timeout`, `su`, `sudo` or `setsid`. So a
  script must pass the signal on and wait, if its workers need time. koi does not end work that another daemon does for
  the program, as after `systemctl start`, `at` or `ssh`.

  A watcher process keeps track of these processes. If it is killed, koi finds them by their cgroup, sessions and parents.
  It then misses a process that has detached (`setsid --fork`, a daemon) in two cases: if koi-runner has warned that
  services have no cgroups, and behind `su` or `runuser -l`, which systemd moves to a login session. Prefer `user` or
  `runuser -u`.

  The program must not start a container on the master, as `podman run`, `docker run` and `docker compose up` do: the
  container outlives the kill. `koi-setup add-service` refuses such a command, and the check `container-under-control`
  warns of an existing one. guides/containers.md in the manual has the safe way.

  The program gets koi's variables for scripts, such as KOI_EPOCH, and those in `environment-file`. That file may
  contain secrets, since only root needs to read it.
settings:
  command:
    summary: the program and its arguments, one per line
    type: text
    many: true
    required: true
    example: [/usr/local/bin/gateway, --port, "8080"]
  when:
    summary: whether the program runs only on the master or on every host
    type: choice
    choices: [master, always]
    default: master
  user:
    summary: the user that runs the program; root by default
    type: text
    example: gateway
  directory:
    summary: the working directory; by default that of the service
    type: path
    example: /var/lib/gateway
  environment-file:
    summary: a file with lines NAME=value for the environment
    type: path
    example: /etc/default/gateway
  stop-signal:
    summary: the signal that stops the program
    type: choice
    choices: [TERM, INT, QUIT, HUP, USR1, USR2]
    default: TERM
  restart:
    summary: whether a program that exits with 0 is started again, instead of failing
    type: choice
    choices: [never, on-success]
    default: never
  restart-delay:
    summary: the pause before that start
    type: duration
    default: 100ms
example: |
  agent: command
  command: [/usr/local/bin/gateway, --port, "8080"]
  user: gateway
  environment-file: /etc/default/gateway
  status: { every: 1s }
