# Which settings need a restart of the service, and what their paths must lead to.
restart: [port, configuration]
names: { password-file: password, configuration: file }
