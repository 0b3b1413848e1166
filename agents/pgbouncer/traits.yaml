# Which settings need a restart of the service, and what their paths must lead to.
restart: [configuration, program]
names: { configuration: file }
