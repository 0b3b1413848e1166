# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
restart: [resource-agent, promotable, parameters, parameters-file]
names: { parameters-file: file }
idle-standby: { promotable: "no" }
