# What koi has to know about this agent. The keys are described in guides/agents.md in the manual.
restart: [device, directory, volume, minor]
names: { password-file: password }
owns: { device: device }
needs:
  drbdmeta: { apt: drbd-utils, dnf: drbd-utils }
  fuser: { apt: psmisc, dnf: psmisc }
  mkfs.ext4: { apt: e2fsprogs, dnf: e2fsprogs }
suspension: demoted
