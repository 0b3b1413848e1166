summary: MariaDB with replication, with the only writable server on the master
description: |
  The servers on the other hosts are standbys, and one that has every confirmed commit takes over if the primary fails.
  In the manual, guides/mysql.md explains the installation,
  and reference/mysql.md the guarantees and the limits.
settings:
  first-host:
    summary: the host that is the first primary, and whose data all others copy
    type: text
    required: true
    example: a
  password-file:
    summary: a file with the password of the user koi, the same on all hosts; only root needs to read it
    type: path
    required: true
    example: /etc/koi/mariadb.password
  synchronous:
    summary: |
      whether commits wait for a standby; without any, `available` continues alone and `strict` waits; with `off` a
      failure may lose the last commits
    type: choice
    choices: [available, strict, "off"]
    default: available
  read-replicas:
    summary: hosts that follow the primary, but are never waited for and never take over; see guides/replicas.md
    type: text
    many: true
    example: d
  delayed-replicas:
    summary: read replicas that replay each commit only when it is as old as `delay`
    type: text
    many: true
    example: e
  delay:
    summary: by how much `delayed-replicas` are late
    type: duration
    default: 1h
  differs:
    summary: the settings, plugins and libraries in which a standby may differ from the primary, as the checks name them
    type: text
    many: true
    example: max_connections
  port:
    summary: the server's port, the same on all hosts
    type: number
    default: 3306
  configuration:
    summary: the server's configuration file; by default that of the installed package
    type: path
example: |
  agent: mariadb
  first-host: a
  password-file: /etc/koi/mariadb.password
  status: { every: 1s }
