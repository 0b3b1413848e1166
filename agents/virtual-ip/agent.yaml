summary: IP addresses that only the master has
description: |
  koi adds the addresses when the host is promoted, and removes them when it is demoted. The new master announces them
  with gratuitous ARP and unsolicited neighbour advertisements. Before that, it probes the network, and declines to
  become master if a machine outside the cluster is using an address. The master fails if its interface has no carrier
  for as long as a lease lasts.

  So that clients reconnect quickly, koi keeps a list of the master's TCP connections, and the new master resets them.
  A client that koi misses hangs until it sends its next packet or times out. That can happen in these cases:
  - The connection is half-closed, goes to a container's published port, or is only about a second old.
  - The list is full. It holds at most 8,192 connections from 1,024 client addresses.
  - All electors have restarted, so the list is lost.
  - A firewall drops koi's packet, or a master that is shutting down does not receive the client's reply, as with BGP.

  The hosts agree on the latest master in broadcast frames of EtherType 0x88b5. If your switch drops these frames, two
  hosts may announce the addresses until the old master's lease expires.

  The setting `for-databases` decides whether koi makes the group's databases listen on the addresses. Other programs
  must listen on all addresses if they start before this service, unless you set net.ipv4.ip_nonlocal_bind.

  If you change the list of addresses, the master applies the change without touching the other addresses.

  On `lo` or a dummy interface, koi sends no probes or announcements. In the manual, guides/bgp.md shows how to route
  such an address, and guides/hosters.md how to move one through a hosting provider's API.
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
  for-databases:
    summary: |
      whether the group's databases listen on these addresses, if they are configured for localhost; by default they do
      only while the group has nothing but databases, PgBouncer, timers and addresses
    type: boolean
  foreign-listener:
    summary: |
      set this to true if a program that koi does not manage, such as a proxy, serves clients at these addresses; koi
      then does not check for a listener, and `for-databases` defaults to false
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
