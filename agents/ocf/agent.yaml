summary: an OCF agent from the package resource-agents, as used by Pacemaker
description: |
  An ordinary OCF agent runs only on the master: koi calls its start action to promote the service, and its stop
  action to demote it. After the stop action, koi kills any processes that remain. A promotable agent runs on every
  host. koi then prefers the host with the higher promotion score, and never promotes one whose score is negative or
  has been deleted.

  Each action uses the timeout from the agent's metadata, unless you set a different one. If the master loses its
  lease, however, stop and demote have only about 0.7 s.

  koi has no node or cluster attributes apart from the promotion score, and an agent cannot query the state of other
  hosts. It therefore cannot promote the agents `pgsql`, `galera`, `mariadb`, `mysql`, `redis` and `rabbitmq-cluster`.

  Killing processes does not release a mount or a volume group. So if you use `Filesystem`, `LVM-activate` or a
  similar agent, each possible master needs a watchdog or a fence hook. If something else still uses the disk in a
  switchover, `Filesystem` tries to unmount it for about 30 s before koi gives up.

  Prefer koi's own agents for IP addresses and systemd units, because they are faster. Use its `drbd` agent too,
  because with an OCF agent koi might promote a DRBD secondary that has outdated data.
settings:
  resource-agent:
    summary: the provider and name of the OCF agent, as they appear under /usr/lib/ocf/resource.d
    type: text
    required: true
    example: heartbeat/IPaddr2
  promotable:
    summary: whether the agent supports the promote and demote actions, and runs on every host
    type: boolean
    default: false
  notify:
    summary: whether the agent is notified of its own demotion and of a new master, as with Pacemaker's `notify=true`
    type: boolean
    default: false
  parameters:
    summary: the agent's parameters, each as name=value
    type: text
    many: true
    example: [ip=192.0.2.10, cidr_netmask=24]
  parameters-file:
    summary: a file for parameters such as passwords, with one name=value per line; it must be readable only by root
    type: path
    example: /etc/koi/gateway.parameters
example: |
  agent: ocf
  resource-agent: heartbeat/IPaddr2
  parameters: [ip=192.0.2.10, cidr_netmask=24, nic=eth0]
