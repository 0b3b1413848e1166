summary: PgBouncer on every host, which sends clients to the primary and holds them during a switchover
description: |
  PgBouncer is started by koi instead of systemd, and uses your own `pgbouncer.ini`. For each database that has no
  `host=` in that file, koi points PgBouncer at the current primary. In the manual, guides/pgbouncer.md explains the
  installation and the limits.
settings:
  service:
    summary: the name of the PostgreSQL service, without its priority; it must be in the same group
    type: text
    default: postgresql
  configuration:
    summary: your PgBouncer configuration file
    type: path
    default: /etc/pgbouncer/pgbouncer.ini
  pause-limit:
    summary: the longest time that PgBouncer holds clients, even if there is no new primary yet or koi has crashed
    type: duration
    default: 30s
  tls-domain:
    summary: |
      with `server_tls_sslmode = verify-full`, the domain that follows the host name in each PostgreSQL server's
      certificate
    type: text
    example: db.example.com
  differs:
    summary: |
      the settings, databases and users that are allowed to differ between the master's PgBouncer and the others; use
      the names that the checks report
    type: text
    many: true
    example: max_client_conn
  program:
    summary: the PgBouncer executable
    type: text
    default: pgbouncer
example: |
  agent: pgbouncer
