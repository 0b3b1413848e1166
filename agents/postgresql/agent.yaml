summary: PostgreSQL with streaming replication, with the primary on the master
description: |
  The servers on the other hosts are standbys, and one that has every confirmed commit takes over if the primary fails.
  In the manual, guides/postgresql.md explains the installation,
  and reference/postgresql.md the guarantees and the limits.

  koi uses the server's own configuration, admits the role koi in its pg_hba.conf from the cluster's hosts only, and
  starts the server instead of the distribution.
settings:
  first-host:
    summary: the host that is the first primary, and whose data all others copy
    type: text
    required: true
    example: a
  passfile:
    summary: "a libpq password file with the line `*:*:*:koi:PASSWORD`, the same on all hosts; only postgres may read it"
    type: path
    required: true
    example: /etc/koi/postgresql.pass
  synchronous:
    summary: |
      whether commits wait for a standby; without any standby, `available` continues alone and `strict` waits; with `off`
      a failure may lose the last commits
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
  accept-loss:
    summary: |
      the number of the timeline whose confirmed commits may be lost; `koi-admin promote HOST --accept-loss` does the same
    type: number
    example: 7
  differs:
    summary: |
      the settings, files, extensions and locales in which a standby may differ from the primary, as the checks name them
    type: text
    many: true
    example: shared_buffers
  cluster:
    summary: |
      the server's version and name, as shown by Debian's pg_lsclusters; elsewhere only the version, if several are
      installed; on a Debian without PostgreSQL 15 the default is the host's oldest cluster `main`
    type: text
    default: 15/main
  programs:
    summary: the directory of the server's programs; by default that of the installed package
    type: path
    example: /usr/pgsql-17/bin
  restore:
    summary: |
      a command that restores the newest backup into the directory whose path follows it; then the primary sends a new
      standby only what is newer
    type: text
    example: pgbackrest --stanza=main restore --pg1-path
  port:
    summary: the server's port, the same on all hosts
    type: number
    default: 5432
  peer-networks:
    summary: |
      further networks from which the role koi may connect, if a host's connections come from another address than koi
      knows
    type: address
    prefix: true
    many: true
    example: 198.51.100.0/28
  tls:
    summary: how the servers connect to each other, as in libpq's sslmode
    type: choice
    choices: [prefer, require, verify-ca, verify-full]
    default: prefer
  tls-ca:
    summary: the file with the CA that `verify-ca` and `verify-full` trust
    type: path
    example: /etc/koi/postgresql-ca.pem
  tls-domain:
    summary: with `verify-full` a server's certificate must have its host's name in koi, followed by this domain if it is set
    type: text
    example: db.example.com
  data:
    summary: the data directory; by default the one in postgresql.conf, or in the server's systemd unit
    type: path
  configuration:
    summary: the directory of postgresql.conf and pg_hba.conf; by default Debian's, elsewhere the data directory
    type: path
  sockets:
    summary: the directory of the server's socket
    type: path
    default: /var/run/postgresql
  log:
    summary: |
      the file for the server's output; by default Debian's log, elsewhere koi.log in the home directory of postgres
    type: path
example: |
  agent: postgresql
  first-host: a
  passfile: /etc/koi/postgresql.pass
  status: { every: 1s }
