# Which settings need a restart of the service, and what their paths must lead to.
restart: [device, directory, volume, minor]
names: { password-file: password }
