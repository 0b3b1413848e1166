# Which settings need a restart of the service, and what their paths must lead to.
restart: [user, program, port, min-replicas-to-write, configuration]
names: { password-file: password, configuration: file }
