# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
restart: [configuration, program]
names: { configuration: file }
suspension: needless
