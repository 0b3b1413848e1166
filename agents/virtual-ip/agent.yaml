summary: IP addresses that only the master has
description: |
  koi adds the addresses to the interface when the host is promoted, and removes them when it is demoted, even if the
  configuration has changed in between. Either takes about 10 ms. Neighbours are informed by gratuitous ARP and
  unsolicited neighbour advertisements, which are repeated a few times in the next four seconds.

  Clients of the old master have to connect again. So that they notice, the new master sends a packet into each of their
  TCP connections, which then gets a reset. It tries for 30 s.
  A master that is stopped or shuts down resets its connections itself, since no other host may follow.

  A client that is not woken like this hangs until its next packet, timeout or keepalive. koi misses connections that
  are half-closed, go to a container's published port, or went to the master before last. It may miss those younger than a
  second, plus a second for every 2,000 TCP sockets of the master, including those closed in the last minute. It lists
  at most 8,192 connections from 1,024 addresses, where an address counts once for each server port. The list is lost if
  all electors restart.

  A host that is master again within minutes does not wake a client that has reused the port of a connection that is
  still closing there. A master that shuts down resets only the clients whose answer reaches it within a second, which
  BGP prevents. A firewall may drop the packet, but Linux's firewall and Docker's NAT on the client's host let it pass.

  If another program removes an address from the master, koi adds it again at the next status.

  A former master that wakes from a pause has the addresses until koi removes them, and can mislead neighbours meanwhile.
  So the master announces an address again within a second if another host uses it or a neighbour searches for it, and
  otherwise every 10 s. The hosts compare their epochs in broadcast frames of EtherType 0x88b5, and only the latest master
  announces. If the switch drops these frames, both may announce until the old lease ends. With MLD snooping, IPv6 can
  take the whole 10 s.

  On `lo` or a dummy interface, koi neither asks nor informs neighbours. To route such an address by BGP, see
  guides/bgp.md in the manual.

  If a hoster's API has to move the addresses, name a program for that in `provider`: see guides/hosters.md. koi then does
  not ask the network whether an address is in use.

  If you change the list, the master adds and removes these addresses, and leaves the others alone. If it cannot have
  one of the new ones, it changes nothing, and its check `addresses` fails.

  If the other services of the group are koi's databases, one of them must listen on the address. Otherwise the check
  `has-listener` fails, unless you set `foreign-listener`.

  An address must not be a host's own: koi neither adds nor removes such an address, and reports it. When koi removes
  one of its addresses, the others of the interface stay, whether `promote_secondaries` is set or not.

  A host cannot become master if its interface is missing, has no carrier, or has no IPv6 for such an address: its check
  `interface` fails. A master fails if its carrier stays away for a lease. Before a host takes an address, it asks the network for 0.1 s
  whether it is in use. If somebody outside of the cluster has the address, the host declines to be master, and reports
  who has it.

  The agent needs `ip` (iproute2) and perl, which every Debian has. If it has a higher priority than the services that
  listen on its addresses, the addresses are added after these services are promoted, and removed before they are
  demoted. To listen on an address that the host does not have yet, a program needs net.ipv4.ip_nonlocal_bind, or must
  listen on all addresses.
settings:
  interface:
    summary: the interface for the addresses
    type: text
    required: true
    example: eth0
  addresses:
    summary: |
      the addresses with their prefix length; use /32 and /128 if each host has its own address in the same network, so that
      the host keeps using that one for its connections
    type: address
    prefix: true
    many: true
    required: true
    example: [192.0.2.10/32, "2001:db8::10/128"]
  foreign-listener:
    summary: true if a program outside of koi, such as a proxy, serves the clients at these addresses
    type: boolean
  bgp-sessions:
    summary: the names of BIRD's BGP protocols that announce the addresses; koi checks them on each host
    type: text
    many: true
    example: [uplink4, uplink6]
  bird-socket:
    summary: BIRD's control socket; by default /run/bird/bird.ctl
    type: path
  provider:
    summary: at a hoster, the program that has the provider route the addresses to this host
    type: path
    example: /etc/koi/hetzner-floating-ip
  environment-file:
    summary: a file with lines NAME=value for that program, such as its credentials; the same on all hosts
    type: path
    example: /etc/koi/hetzner.env
  provider-interval:
    summary: how often the master asks the provider who has the addresses; all hosts run `check` a quarter as often
    type: duration
    default: 30s
  provider-timeout:
    summary: the time limit of one call of that program
    type: duration
    default: 30s
example: |
  agent: virtual-ip
  interface: eth0
  addresses: [192.0.2.10/32, "2001:db8::10/128"]
  status: { every: 1s }
