# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
owns: { directory: data directory, port: port }
needs:
  rsync: { apt: rsync, dnf: rsync }
suspension: needless
