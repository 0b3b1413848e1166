# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
restart: [command, when, user, directory, environment-file]
names: { directory: directory, environment-file: file }
idle-standby: { when: master }
