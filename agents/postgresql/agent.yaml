summary: PostgreSQL with streaming replication, with the primary on the master
description: |
  If the primary fails, a standby that has every confirmed commit takes over. In the manual, guides/postgresql.md
  explains the installation and the limits.
settings:
  first-host:
    summary: the host that starts out as the primary; all other hosts copy its data
    type: text
    required: true
    example: a
  passfile:
    summary: |
      a libpq password file that contains the line `*:*:*:koi:PASSWORD`; it must be the same on all hosts, and
      readable only by postgres
    type: path
    required: true
    example: /etc/koi/postgresql.pass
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
  accept-loss:
    summary: |
      the number of a PostgreSQL timeline whose confirmed commits you accept losing;
      `koi-admin promote HOST --accept-loss` has the same effect
    type: number
    example: 7
  may-lose:
    summary: |
      the kinds of data whose loss you accept; without this, koi refuses planned work that would empty unlogged tables
      or drop logical slots, and is not READY while the commits of a role or a database do not wait for a standby
    type: choice
    choices: [unlogged-tables, logical-slots, asynchronous-commits]
    many: true
    example: unlogged-tables
  differs:
    summary: |
      the settings, files, extensions and locales that are allowed to differ between a standby and the primary; use
      the names that the checks report
    type: text
    many: true
    example: shared_buffers
  cluster:
    summary: |
      the server's version and name, as Debian's pg_lsclusters shows them; on other distributions, give only the
      version, and only if several are installed; on a Debian host without PostgreSQL 15, the default is the oldest
      cluster named `main`
    type: text
    default: 15/main
  programs:
    summary: the directory that contains the server's executables; defaults to that of the installed package
    type: path
    example: /usr/pgsql-17/bin
  restore:
    summary: |
      a command that restores the latest backup for a new standby, so that the primary has to send only the newer
      data; koi appends the path of the target directory
    type: text
    example: pgbackrest --stanza=main restore --pg1-path
  port:
    summary: the server's port, which must be the same on all hosts
    type: number
    default: 5432
  peer-networks:
    summary: |
      additional networks from which the role `koi` may connect; set this if a host's connections come from an address
      other than the one that koi knows
    type: address
    prefix: true
    many: true
    example: 198.51.100.0/28
  tls:
    summary: how the connections between the servers are protected; the values are those of libpq's sslmode
    type: choice
    choices: [prefer, require, verify-ca, verify-full]
    default: prefer
  tls-ca:
    summary: the file that contains the CA certificate to trust with `verify-ca` and `verify-full`
    type: path
    example: /etc/koi/postgresql-ca.pem
  tls-domain:
    summary: |
      with `verify-full`, each server's certificate must contain the name that its host has in koi; if you set a
      domain here, it is appended to that name
    type: text
    example: db.example.com
  data:
    summary: the data directory; defaults to the one named in postgresql.conf or in the server's systemd unit
    type: path
  configuration:
    summary: |
      the directory that contains postgresql.conf and pg_hba.conf; defaults to Debian's configuration directory, or to
      the data directory on other distributions
    type: path
  sockets:
    summary: the directory that contains the server's Unix socket
    type: path
    default: /var/run/postgresql
  log:
    summary: |
      the file that receives the server's output; defaults to Debian's log file, or on other distributions to koi.log
      in the home directory of postgres
    type: path
example: |
  agent: postgresql
  first-host: a
  passfile: /etc/koi/postgresql.pass
  status: { every: 1s }
