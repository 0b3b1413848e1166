# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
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
owns: { port: port }
suspension: demoted
