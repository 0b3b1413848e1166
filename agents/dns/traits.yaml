# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
# All hosts have the same key. Nothing keeps running on a standby, with any settings.
names: { key-file: password }
idle-standby: {}
needs:
  dig: { apt: bind9-dnsutils, dnf: bind-utils }
  nsupdate: { apt: bind9-dnsutils, dnf: bind-utils }
suspension: needless
