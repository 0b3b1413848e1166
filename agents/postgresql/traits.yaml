# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
restart: [cluster, programs, port, data, configuration, sockets, log]
names: { passfile: password, programs: directory, tls-ca: file }
owns: { port: port }
suspension: frozen
