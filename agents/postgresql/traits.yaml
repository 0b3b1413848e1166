# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
restart: [cluster, programs, port, data, configuration, sockets, log]
names: { passfile: password, programs: directory, tls-ca: file }
owns: { port: port }
suspension: frozen
