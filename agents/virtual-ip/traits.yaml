# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
# Nothing keeps running on a standby, with any settings.
idle-standby: {}
names: { provider: file, environment-file: password }
refuses:
  - { settings: [provider, bgp-sessions], why: either a provider or BGP routes the addresses }
owns: { addresses: address }
needs:
  ip: { apt: iproute2, dnf: iproute }
  perl: { apt: perl, dnf: perl }
suspension: needless
