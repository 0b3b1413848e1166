# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
# Nothing runs on a standby, with any settings.
restart: [unit]
idle-standby: {}
suspension: needless
