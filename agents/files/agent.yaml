summary: directories that the standbys copy from the master, such as an application's uploads
description: |
  A standby has a new file about a second after the master. A switchover loses nothing, but a failure can cost the last
  seconds until the old master returns. Deletions are copied too, so this is no backup.

  All hosts need rsync and the cluster's certificates. Give the service a lower priority than the application, so that
  the last files are copied after the application has stopped. In the manual, reference/files.md has the rules and limits.
settings:
  directory:
    summary: the directories, as absolute paths without symbolic links
    type: text
    many: true
    required: true
    example: /var/lib/mediawiki/images
  exclude:
    summary: what each host keeps for itself; a name matches anywhere, /name only at the top, and * and ? are wildcards
    type: text
    many: true
    example: /thumb
  first-host:
    summary: the host whose files the others get at first; by default the master
    type: text
    example: a
  port:
    summary: the port on which the hosts copy from each other; each such service needs its own
    type: number
    default: 42013
example: |
  agent: files
  directory: /var/lib/mediawiki/images
  exclude: [/lockdir, "*.tmp"]
