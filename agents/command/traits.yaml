# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
restart: [command, when, user, directory, environment-file]
names: { directory: directory, environment-file: file }
idle-standby: { when: master }
