# Which settings need a restart of the service, what their paths must lead to, and what Redis cannot do.
restart: [user, program, port, min-replicas-to-write, configuration]
names: { password-file: password, configuration: file }
refuses:
  - settings: [delayed-replicas]
    why: Redis cannot apply writes late. Use read-replicas, and keep copies of its dump against mistakes
  - settings: [delay]
    why: Redis cannot apply writes late. Use read-replicas, and keep copies of its dump against mistakes
  - settings: [read-replicas, min-replicas-to-write]
    why: |
      Redis would count a read replica, which never takes over, so a failover could lose the writes. Remove one of the
      two settings
