summary: a directory on a disk that DRBD mirrors to a second host, so that no synced write is lost
description: |
  Use this agent for SQLite, Git, mail and other data that must stay consistent. Give the service a lower priority
  than the application, so that the volume is mounted first. In the manual, guides/drbd.md shows how to create the
  volume, and describes the limits.
settings:
  device:
    summary: the block device that holds each host's copy; it must have the same name on both hosts
    type: text
    required: true
    example: /dev/vg0/app
  directory:
    summary: the mount point on the master, as an absolute path without symbolic links
    type: text
    required: true
    example: /var/lib/app
  hosts:
    summary: the two hosts that each keep a copy
    type: text
    many: true
    required: true
    example: a
  volume:
    summary: |
      the UUID of the volume's file system; koi writes only to a device that koi-setup has labelled with this UUID
    type: text
    required: true
    example: 7b3f0c52-9d1e-4a68-b0c4-51e2f6a8d937
  password-file:
    summary: a file that contains the shared secret with which the two hosts authenticate each other
    type: path
    required: true
    example: /etc/koi/drbd.password
  port:
    summary: |
      the port that the hosts use to mirror the volume; each DRBD service needs its own, and a change takes effect the
      next time the hosts connect
    type: number
    default: 7788
  minor:
    summary: the minor number of the device, such as the 0 in /dev/drbd0; each DRBD service needs its own
    type: number
    default: 0
example: |
  agent: drbd
  device: /dev/vg0/app
  directory: /var/lib/app
  hosts: [a, b]
  volume: 7b3f0c52-9d1e-4a68-b0c4-51e2f6a8d937
  password-file: /etc/koi/drbd.password
