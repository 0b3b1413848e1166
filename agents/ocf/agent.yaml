summary: an OCF agent from the package resource-agents, as used by Pacemaker
description: |
  An ordinary OCF agent runs only on the master: koi calls its start action to promote the service, and its stop
  action to demote it. A promotable agent runs on every host.

  Each action uses the timeout from the agent's metadata, unless koi-service.yaml or koi.yaml sets a different one. If
  the master loses its lease, however, stop and demote have only about 0.7 s. koi warns if either of them takes longer
  than `demoteGrace`.

  koi does not provide everything that Pacemaker does:
  - There are no node or cluster attributes (`crm_attribute`, `attrd_updater`), apart from the promotion score.
  - An agent cannot query the state of other hosts (`crm_mon`, `crm_node`).
  - An agent is notified only of its own demotion and of a new master.

  The OCF agents `pgsql`, `galera`, `mariadb`, `mysql`, `redis` and `rabbitmq-cluster` need more than this, so koi
  cannot promote them.

  With a promotable agent, a host cannot become master if its promotion score is negative, or if the agent has deleted
  the score. A score that was never set counts as 0. Between two hosts, koi chooses the one with the higher score.

  After stopping an agent that runs only on the master, koi kills any processes that remain from its start action,
  such as the workers of `anything`. That includes the login sessions that the action has opened with `su`, unless
  their processes have dropped both their environment and their inherited files. With a promotable agent, koi trusts
  the result of the demote action, as Pacemaker does.

  Killing processes does not release a mount, a volume group, an array or an export. So if you use `Filesystem`,
  `LVM-activate` or a similar agent, each possible master needs a working watchdog or a fence hook. Otherwise
  `koi-setup add-service` refuses the service, and koi is not READY. To set up a watchdog, run `koi-setup watchdog`.

  Only after the services above a disk have stopped does it show whether something else still uses the disk, such as a
  loop device. `Filesystem` then tries to unmount it for about 30 s in all, and koi gives the switchover up.

  koi also warns if you manage a DRBD resource through an OCF agent, because it does not protect that resource's data.
  A secondary with outdated data still reports UpToDate, so koi might promote it. Use koi's own `drbd` agent instead.

  For IP addresses, koi's `virtual-ip` agent is faster than IPaddr2. For systemd units, its `systemd-unit` agent is
  faster than any OCF agent.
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
