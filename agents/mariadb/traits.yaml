# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
restart: [port, configuration]
names: { password-file: password, configuration: file }
owns: { port: port }
needs:
  mariadb-backup: { apt: mariadb-backup, dnf: mariadb-backup }
  openssl: { apt: openssl, dnf: openssl }
suspension: frozen
