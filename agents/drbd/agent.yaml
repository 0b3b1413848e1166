summary: a directory on a disk that DRBD mirrors to a second host, so that no synced write is lost
description: |
  The master mounts the volume, and each write waits until both hosts have it. If the standby is away, the master writes
  alone, once the electors have recorded that. Use it for SQLite, Git, mail and other data that must stay consistent.

  `koi-setup add-service drbd` creates the volume and writes this file. Give the service a lower priority than the
  application. In the manual, guides/drbd.md shows the steps, and reference/drbd.md has the rules and limits.
settings:
  device:
    summary: the block device that holds each host's copy, with the same name on both hosts
    type: text
    required: true
    example: /dev/vg0/app
  directory:
    summary: where the master mounts the volume, as an absolute path without symbolic links
    type: text
    required: true
    example: /var/lib/app
  hosts:
    summary: the two hosts that have a copy
    type: text
    many: true
    required: true
    example: a
  volume:
    summary: the UUID of the volume's file system; koi writes to no device that koi-setup has not labelled with it
    type: text
    required: true
    example: 7b3f0c52-9d1e-4a68-b0c4-51e2f6a8d937
  password-file:
    summary: a file with the secret by which the two hosts recognise each other
    type: path
    required: true
    example: /etc/koi/drbd.password
  port:
    summary: the port on which the hosts mirror the volume, from their next connection on; each such service needs its own
    type: number
    default: 7788
  minor:
    summary: the number in /dev/drbd0; each such service needs its own
    type: number
    default: 0
example: |
  agent: drbd
  device: /dev/vg0/app
  directory: /var/lib/app
  hosts: [a, b]
  volume: 7b3f0c52-9d1e-4a68-b0c4-51e2f6a8d937
  password-file: /etc/koi/drbd.password
