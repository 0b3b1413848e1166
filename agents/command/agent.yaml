summary: a program that runs in the foreground and has no systemd unit
description: |
  koi starts and stops the program, and writes its output to koi's log. It runs the program without a shell, and does
  not wait for it to start up. If the program exits on its own, the service has failed. For a worker that exits with
  code 0 after each batch, set `restart: on-success`. More than 5 starts within 10 s still count as a failure.

  The program's environment contains the variables that koi sets for scripts, such as KOI_EPOCH, and those from
  `environment-file`. You can keep secrets in that file, because only root needs to read it.

  To stop the program, koi sends it `stop-signal`, and kills it after half of the action's timeout. To give the
  program a minute, set `demote: { timeout: 2m }`. By default, it has only 5 s after a failed health check, and about
  0.35 s after a lost lease.

  As soon as the program exits, koi kills any processes that it has left behind. So a script whose workers need time
  to shut down must forward the signal and wait for them. To run as another user, use the `user` setting, not `su`.

  koi cannot stop work that the program has handed to another daemon, for example with `systemctl start` or
  `docker run`. To run a container safely, see guides/containers.md in the manual.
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
