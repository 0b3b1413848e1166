# What koi has to know about this agent. guides/writing-an-agent.md in the manual describes the keys.
restart: [device, directory, volume, minor]
names: { password-file: password }
owns: { device: device }
needs:
  drbdmeta: { apt: drbd-utils, dnf: drbd-utils }
  fuser: { apt: psmisc, dnf: psmisc }
  mkfs.ext4: { apt: e2fsprogs, dnf: e2fsprogs }
suspension: demoted
