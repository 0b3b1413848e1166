# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
# Nothing runs on a standby, with any settings.
restart: [unit]
idle-standby: {}
suspension: needless
