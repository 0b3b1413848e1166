summary: directories that the standbys copy from the master, such as an application's uploads
description: |
  All hosts need rsync 3.5 and the cluster's certificates. Give the service a lower priority than the application, so
  that the last files are copied after the application has stopped. In the manual, reference/files.md describes the
  rules and limits.
settings:
  directory:
    summary: the directories to copy, as absolute paths without symbolic links
    type: text
    many: true
    required: true
    example: /var/lib/mediawiki/images
  exclude:
    summary: |
      files and directories that are not copied, so that each host keeps its own; a plain name matches at any depth,
      /name matches only at the top level, and * and ? are wildcards
    type: text
    many: true
    example: /thumb
  may-lose:
    summary: |
      the kinds of data that a failover may corrupt; without this, koi is not READY while a directory contains a SQLite
      database, a Git repository, a maildir, or the files of a database server
    type: choice
    choices: [sqlite, git, maildir, server-data]
    many: true
    example: git
  first-host:
    summary: the host whose files are copied to the others at the start; defaults to the master
    type: text
    example: a
  port:
    summary: the port that the hosts use to copy files from each other; each service with this agent needs its own
    type: number
    default: 42013
example: |
  agent: files
  directory: /var/lib/mediawiki/images
  exclude: [/lockdir, "*.tmp"]
