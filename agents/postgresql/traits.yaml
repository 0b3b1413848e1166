# Which settings need a restart of the service, and what their paths must lead to.
restart: [cluster, programs, port, data, configuration, sockets, log]
names: { passfile: password, programs: directory, tls-ca: file }
