# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
owns: { directory: data directory, port: port }
needs:
  rsync: { apt: rsync, dnf: rsync }
suspension: needless
