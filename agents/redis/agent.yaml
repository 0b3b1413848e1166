summary: Redis or Valkey with replicas, with the only writable server on the master
description: |
  The servers on the other hosts are replicas, and the one with the most data takes over if the master fails.
  In the manual, guides/redis.md explains the installation,
  and reference/redis.md which writes a failure can lose.

  koi uses the server's own configuration, and starts the server instead of systemd.
settings:
  password-file:
    summary: a file with the password of servers and clients, the same on all hosts; only root needs to read it
    type: path
    required: true
    example: /etc/koi/redis.password
  user:
    summary: the Redis user of koi and the replicas, with all rights and that password; by default `default`
    type: text
    example: koi
  program:
    summary: the server's program
    type: text
    default: redis-server
    example: valkey-server
  port:
    summary: the server's port, the same on all hosts
    type: number
    default: 6379
  min-replicas-to-write:
    summary: the number of replicas that must keep up; with fewer, the master refuses writes
    type: number
    default: 0
  read-replicas:
    summary: hosts that follow the master, but are never waited for and never take over; see guides/replicas.md
    type: text
    many: true
    example: d
  accept-loss:
    summary: the number of the epoch whose data may be lost, as shown in koi's log
    type: number
    example: 7
  differs:
    summary: the settings, users, modules and commands in which a replica may differ from the master, as the checks name them
    type: text
    many: true
    example: maxmemory
  configuration:
    summary: the server's configuration file; by default that of the installed package
    type: path
example: |
  agent: redis
  password-file: /etc/koi/redis.password
  status: { every: 1s }
