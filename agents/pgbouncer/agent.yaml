summary: PgBouncer on every host, which sends clients to the primary and holds them during a switchover
description: |
  koi runs PgBouncer with your `pgbouncer.ini`, instead of systemd. Each database without `host=` in that file follows the
  primary. In the manual, guides/pgbouncer.md explains the installation and the limits.
settings:
  service:
    summary: the name of PostgreSQL's service, without its priority; it must be in the same group
    type: text
    default: postgresql
  configuration:
    summary: your configuration of PgBouncer
    type: path
    default: /etc/pgbouncer/pgbouncer.ini
  pause-limit:
    summary: how long clients are held at most, even if there is no new primary or koi has died
    type: duration
    default: 30s
  tls-domain:
    summary: with `server_tls_sslmode = verify-full`, the domain after a host's name in its server's certificate
    type: text
    example: db.example.com
  differs:
    summary: the settings, databases and users in which a pooler may differ from the master's, as the checks name them
    type: text
    many: true
    example: max_client_conn
  program:
    summary: PgBouncer's program
    type: text
    default: pgbouncer
example: |
  agent: pgbouncer
