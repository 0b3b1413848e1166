summary: Redis or Valkey with replicas, with the only writable server on the master
description: |
  If the master fails, the replica with the most data takes over. In the manual, guides/redis.md explains the
  installation, and which writes can be lost.
settings:
  password-file:
    summary: |
      a file that contains the password that servers and clients use; it must be the same on all hosts, and only root
      needs to read it
    type: path
    required: true
    example: /etc/koi/redis.password
  user:
    summary: |
      the Redis user that koi and the replicas log in as, which needs all permissions and that password; defaults to
      the user `default`
    type: text
    example: koi
  program:
    summary: the server's executable
    type: text
    default: redis-server
    example: valkey-server
  port:
    summary: the server's port, which must be the same on all hosts
    type: number
    default: 6379
  min-replicas-to-write:
    summary: |
      how many replicas must be keeping up with the master; if there are fewer, the master refuses writes; with 0, the
      master needs one only while a replica in sync is connected
    type: number
    default: 0
  read-replicas:
    summary: hosts that replicate from the master, but are never waited for and never take over; see guides/replicas.md
    type: text
    many: true
    example: d
  accept-loss:
    summary: |
      lets this host discard data that the master lacks, and replicate again; koi's warning shows which number to use
    type: number
    example: 7
  differs:
    summary: |
      the settings, users, modules and commands that are allowed to differ between a replica and the master; use the
      names that the checks report
    type: text
    many: true
    example: maxmemory
  configuration:
    summary: the server's configuration file; defaults to the one that the installed package uses
    type: path
example: |
  agent: redis
  password-file: /etc/koi/redis.password
  status: { every: 1s }
