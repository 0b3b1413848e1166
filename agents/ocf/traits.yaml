# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
restart: [resource-agent, promotable, parameters, parameters-file]
names: { parameters-file: file }
idle-standby: { promotable: "no" }
