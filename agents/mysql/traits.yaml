# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
restart: [port, configuration]
names: { password-file: password, configuration: file }
owns: { port: port }
suspension: frozen
