summary: an OCF agent from the package resource-agents, as used by Pacemaker
description: |
  If the agent cannot be promoted, it runs only on the master: koi promotes it with its start and demotes it with its
  stop. If it can be promoted, it runs on every host. Each action may take the time in the agent's metadata, unless
  koi-service.yaml or koi.yaml sets another timeout. If the lease is lost, stop and demote have about 0.7 s, and koi
  warns if one takes longer than `demoteGrace`.

  koi does not provide everything that Pacemaker does. It has no attributes of hosts or of the cluster (`crm_attribute`,
  `attrd_updater`) except the promotion score, and does not know the state of other hosts (`crm_mon`, `crm_node`). It
  sends notifications only about the agent's own demotion and about a new master. `pgsql`, `galera`, `mariadb`, `mysql`,
  `redis` and `rabbitmq-cluster` need more than that and cannot be promoted here. A host without a score, or with one
  below zero, cannot become master; of two hosts, the one with the higher score does.

  After the stop of an agent that runs only on the master, koi kills the processes that its start has left, such as the
  workers of `anything`. Like Pacemaker, it trusts the demote of an agent that can be promoted.

  A kill cannot end a mount, a volume group, an array or an export. So for `Filesystem`, `LVM-activate` and the like, koi
  warns of each host that has neither a fence hook nor a working watchdog: type `koi-setup watchdog`. koi does not protect
  DRBD's data, and warns of that too: a stale secondary says UpToDate, and koi may promote it. Use the agent drbd.

  For addresses the agent `virtual-ip` is faster than IPaddr2, and for units `systemd-unit` is faster than any OCF
  agent.
settings:
  resource-agent:
    summary: the provider and the name of the agent, as in /usr/lib/ocf/resource.d
    type: text
    required: true
    example: heartbeat/IPaddr2
  promotable:
    summary: whether the agent has the actions promote and demote, and runs on every host
    type: boolean
    default: false
  notify:
    summary: whether the agent gets notifications about its demotion and a new master, as with Pacemaker's `notify=true`
    type: boolean
    default: false
  parameters:
    summary: the agent's parameters, each as name=value
    type: text
    many: true
    example: [ip=192.0.2.10, cidr_netmask=24]
  parameters-file:
    summary: a file with more such lines that only root can read, for passwords
    type: path
    example: /etc/koi/gateway.parameters
example: |
  agent: ocf
  resource-agent: heartbeat/IPaddr2
  parameters: [ip=192.0.2.10, cidr_netmask=24, nic=eth0]
