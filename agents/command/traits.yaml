# Which settings need a restart of the service, and what their paths must lead to.
restart: [command, when, user, directory, environment-file]
names: { directory: directory, environment-file: file }
idle-standby: { when: master }
