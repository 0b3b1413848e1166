# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
restart: [configuration, program]
names: { configuration: file }
suspension: needless
