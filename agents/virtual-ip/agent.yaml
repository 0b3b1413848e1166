summary: IP addresses that only the master has
description: |
  koi adds the addresses to the interface when the host is promoted. It removes them when the host is demoted, even if
  the configuration has changed in the meantime. Each step takes about 10 ms. The new master announces the addresses
  with gratuitous ARP and unsolicited neighbour advertisements, and repeats these a few times over the next four
  seconds.

  Clients of the old master have to reconnect. So that they notice this quickly, koi keeps a list of the master's TCP
  connections, and the new master sends a packet on each of them. When the client replies, its connection is reset.
  The new master keeps trying for 30 s. A master that is stopped or shut down resets its own connections, because
  there may be no other host to take over.

  If a connection is not reset in this way, the client hangs until it sends its next packet or keepalive, or until it
  times out. This can happen in the following cases:
  - The connection is half-closed, goes to a container's published port, or was made to an earlier master than the one
    that has just been replaced.
  - The connection is too new to be on koi's list. It takes up to a second to get there, plus another second for every
    2,000 TCP sockets on the master, counting those that were closed in the last minute.
  - koi's list of connections is full. It holds at most 8,192 connections from 1,024 client addresses, and an address
    counts once for each server port that it uses.
  - All electors (the hosts that vote) have restarted, so the list is lost.
  - A host becomes master again within minutes, and the client has reused the port of an earlier connection that is
    still closing on that host.
  - A master is shutting down, and the client's reply does not reach it within a second. If you route the address with
    BGP, the reply never reaches that host.
  - A firewall drops the packet. Linux's firewall and Docker's NAT on the client's host both let it through.

  If another program removes one of the addresses from the master, koi adds it again at the next status check.

  A former master that resumes after a pause still has the addresses until koi removes them, and can attract traffic
  from its neighbours in the meantime. To correct this, the current master announces an address again within a second
  if another host uses it or a neighbour asks for it, and every 10 s in any case. On a switch with MLD snooping, the
  correction can take the full 10 s for IPv6.

  To make sure that only the latest master announces the addresses, the hosts compare their epochs (a number that goes
  up with each new master) in broadcast frames of EtherType 0x88b5. If your switch drops these frames, both hosts may
  announce the addresses until the old master's lease expires.

  On `lo` or a dummy interface, koi sends no probes or announcements. To route such an address with BGP, see
  guides/bgp.md in the manual.

  If the addresses have to be moved through your hosting provider's API, set `provider` to a program that does this,
  as described in guides/hosters.md. koi then does not probe the network to see whether an address is in use.

  If you change the list of addresses, the master adds the new ones and removes the obsolete ones, without touching
  the rest. If it cannot take one of the new addresses, it changes nothing, and its `addresses` check fails.

  A database of the same group that is configured for localhost also listens on the addresses, from its next restart
  on. If the other services in the group are all databases that koi manages, one of them must listen on the address.
  Otherwise the `has-listener` check fails, unless you set `foreign-listener`.

  Do not list a host's own address. koi never adds or removes such an address, and reports it as a problem. When koi
  removes one of its addresses, the other addresses on the interface stay in place, whether or not
  `promote_secondaries` is set.

  A host cannot become master if its interface is missing, has no carrier, or lacks IPv6 when one of the addresses
  needs it. Its `interface` check then fails. The master fails if its interface has no carrier for as long as a lease
  lasts.

  If the master's interface is renamed, its addresses stay on it, and koi still removes them at a demotion. The
  `addresses` check fails until you correct the `interface` setting or restore the name.

  Before a host takes an address, it probes the network for 0.1 s to see whether the address is in use. If a machine
  outside the cluster is using it, the host declines to become master, and reports which machine that is.

  The agent needs `ip` (iproute2) and perl, which are installed on every Debian system.

  If this service has a higher priority than the services that listen on its addresses, koi adds the addresses after
  promoting those services, and removes them before demoting those services. The programs then start before the host
  has the addresses, so either they must listen on all addresses, or you must set net.ipv4.ip_nonlocal_bind.
settings:
  interface:
    summary: the network interface to add the addresses to
    type: text
    required: true
    example: eth0
  addresses:
    summary: |
      the addresses, each with its prefix length; if each host has its own address in the same network, use /32 or
      /128, so that the host keeps using its own address for outgoing connections
    type: address
    prefix: true
    many: true
    required: true
    example: [192.0.2.10/32, "2001:db8::10/128"]
  foreign-listener:
    summary: |
      set this to true if a program that koi does not manage, such as a proxy, serves clients at these addresses; koi
      then does not make the group's databases listen on them
    type: boolean
  bgp-sessions:
    summary: the names of the BGP protocols in BIRD that announce the addresses; koi checks them on each host
    type: text
    many: true
    example: [uplink4, uplink6]
  bird-socket:
    summary: BIRD's control socket; defaults to /run/bird/bird.ctl
    type: path
  provider:
    summary: a program that tells your hosting provider to route the addresses to this host
    type: path
    example: /etc/koi/hetzner-floating-ip
  environment-file:
    summary: |
      a file of environment variables for the provider program, such as its credentials, with one NAME=value per line;
      it must be the same on all hosts
    type: path
    example: /etc/koi/hetzner.env
  provider-interval:
    summary: |
      how often the master asks the provider which host has the addresses; every host also runs the program's `check`
      action, once in every four of these intervals
    type: duration
    default: 30s
  provider-timeout:
    summary: the timeout for each call of the provider program
    type: duration
    default: 30s
example: |
  agent: virtual-ip
  interface: eth0
  addresses: [192.0.2.10/32, "2001:db8::10/128"]
  status: { every: 1s }
