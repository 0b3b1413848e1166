summary: MySQL with replication, with the only writable server on the master
description: |
  If the primary fails, a standby that has every confirmed commit takes over. In the manual, guides/mysql.md explains
  the installation and the limits.
settings:
  first-host:
    summary: the host that starts out as the primary; all other hosts copy its data
    type: text
    required: true
    example: a
  password-file:
    summary: |
      a file that contains the password of the database user koi (at most 32 bytes); it must be the same on all hosts,
      and only root needs to read it
    type: path
    required: true
    example: /etc/koi/mysql.password
  synchronous:
    summary: |
      whether commits wait for a standby; when no standby is left, `available` continues without one and `strict`
      keeps waiting; with `off`, a failure may lose the last commits
    type: choice
    choices: [available, strict, "off"]
    default: available
  read-replicas:
    summary: |
      hosts that replicate from the primary, but never take over; commits do not wait for them; see guides/replicas.md
    type: text
    many: true
    example: d
  delayed-replicas:
    summary: read replicas that wait until a commit is as old as `delay` before they replay it
    type: text
    many: true
    example: e
  delay:
    summary: how far the `delayed-replicas` stay behind the primary
    type: duration
    default: 1h
  may-lose:
    summary: |
      the kinds of data that a failover may lose or corrupt; without this, koi is not READY while the server has tables
      of MyISAM, Aria, MEMORY, CSV or ARCHIVE
    type: choice
    choices: [non-innodb-tables]
    many: true
    example: non-innodb-tables
  differs:
    summary: |
      the settings, plugins and libraries that are allowed to differ between a standby and the primary; use the names
      that the checks report
    type: text
    many: true
    example: max_connections
  port:
    summary: the server's port, which must be the same on all hosts
    type: number
    default: 3306
  peer-addresses:
    summary: further addresses from which koi's accounts may log in, for hosts that connect through NAT
    type: address
    many: true
    example: 198.51.100.7
  configuration:
    summary: the server's configuration file; defaults to the one that the installed package uses
    type: path
  programs:
    summary: the directory that contains the server's executables; defaults to that of the installed package
    type: path
    example: /usr/local/mysql/bin
example: |
  agent: mysql
  first-host: a
  password-file: /etc/koi/mysql.password
  status: { every: 1s }
