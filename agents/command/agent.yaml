summary: a program that runs in the foreground and has no systemd unit
description: |
  koi starts and stops the program, either on the master only or on every host, and writes its output to koi's log. If
  the program exits on its own, koi treats that as a failure of the service, and the host stops being the master. koi
  starts the program again after `recovery.delay`.

  For a worker that exits with code 0 after each batch, set `restart: on-success`. koi then restarts it after
  `restart-delay`. On the master, it does so only while the host still holds its lease, the short-lived permission to
  be master. If the program needs more than 5 starts within 10 s, the service fails.

  The program must stay in the foreground, and none of its work may continue after it has exited. koi runs it in its
  own session, without a shell, and passes the arguments exactly as you wrote them. The program can take as long as it
  needs to start up, because koi does not wait for it.

  To stop the program, koi sends it `stop-signal`. If it is still running after half of the action's timeout, koi
  kills it, along with every process that it has started. If the host has lost its lease, koi kills the program much
  sooner, after about 0.35 s by default. To give the program a minute to shut down in a planned demotion, set
  `demote: { timeout: 2m }` in koi-service.yaml.

  A program that has failed its health check may be hung, so koi kills it after 5 s, unless you have configured a
  timeout for `stop`.

  As soon as the program exits, koi kills any processes that it has left behind, including those started through
  `timeout`, `su`, `sudo` or `setsid`. So if the program is a script whose workers need time to shut down, it must
  forward the signal to them and wait. koi does not stop work that the program has handed to another daemon, for
  example with `systemctl start`, `at` or `ssh`.

  koi runs a small watcher process that keeps track of the program's processes. If the watcher is killed, koi finds
  them by their cgroup, their sessions and their parent processes instead. koi can then miss a process that has
  detached itself, as a daemon or `setsid --fork` does, but only in two cases:
  - koi-runner has warned that services have no cgroups.
  - The process was started through `su` or `runuser -l`, so systemd has moved it to a login session. To avoid this,
    use the `user` setting or `runuser -u`.

  The program must not start a container on the master, for example with `podman run`, `docker run` or
  `docker compose up`, because the container keeps running when koi kills the program. `koi-setup add-service` refuses
  such a command, and the `container-under-control` check warns if an existing service uses one. To run a container
  safely, see guides/containers.md in the manual.

  The program's environment contains the variables that koi sets for scripts, such as KOI_EPOCH, and those from
  `environment-file`. You can keep secrets in that file, because only root needs to read it.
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
    summary: the user to run the program as; defaults to root
    type: text
    example: gateway
  directory:
    summary: the working directory; defaults to the service's directory
    type: path
    example: /var/lib/gateway
  environment-file:
    summary: a file of environment variables for the program, with one NAME=value per line
    type: path
    example: /etc/default/gateway
  stop-signal:
    summary: the signal that stops the program
    type: choice
    choices: [TERM, INT, QUIT, HUP, USR1, USR2]
    default: TERM
  restart:
    summary: whether to restart the program when it exits with code 0, instead of treating that as a failure
    type: choice
    choices: [never, on-success]
    default: never
  restart-delay:
    summary: how long to wait before such a restart
    type: duration
    default: 100ms
example: |
  agent: command
  command: [/usr/local/bin/gateway, --port, "8080"]
  user: gateway
  environment-file: /etc/default/gateway
  status: { every: 1s }
