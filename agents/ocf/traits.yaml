# Which settings need a restart of the service, and what their paths must lead to.
restart: [resource-agent, promotable, parameters, parameters-file]
names: { parameters-file: file }
idle-standby: { promotable: "no" }
