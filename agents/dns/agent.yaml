summary: a DNS name that points to the master
description: |
  The master writes its addresses to the primary name server of the zone, by dynamic updates with a TSIG key (RFC 2136).
  The TXT record `_koi.NAME` has the name's owner and the master's epoch. Each update requires the text that was read
  there, so the server refuses the late update of a former master. koi changes no name that it does not own.

  The master reads the name again and again, and repairs it. Standbys prove that their key may change it. If that fails,
  or the name server does not answer, a check fails: `dns-name` on the master, `serves-same-clients` on standbys. No host
  fails, and no promotion or demotion waits for the name server. While no host is master, the name keeps the last
  master's addresses.

  The agent needs `dig` and `nsupdate` (bind9-dnsutils). guides/dns.md has the configuration for BIND and Knot.
settings:
  name:
    summary: the full name that clients use
    type: text
    required: true
    example: db.example.com
  server:
    summary: the address of the zone's primary name server; not of a secondary or a resolver
    type: address
    required: true
    example: 192.0.2.53
  key-file:
    summary: the TSIG key, as `tsig-keygen` prints it, in a file that only root can read
    type: path
    required: true
    example: /etc/koi/dns.key
  zone:
    summary: the zone that contains the name; by default the name without its first label
    type: text
    example: example.com
  port:
    summary: the name server's TCP port
    type: number
    default: 53
  addresses:
    summary: |
      each host's IPv4 and IPv6 addresses, as HOST=ADDRESS; by default the one from which it connects to the electors
    type: text
    many: true
    example: [a=192.0.2.1, "a=2001:db8::1", b=192.0.2.2, "b=2001:db8::2"]
  ttl:
    summary: how long clients may keep an answer, in whole seconds; it counts as part of a takeover
    type: duration
    default: 5s
  interval:
    summary: how often the master reads the name; standbys prove their key at six times this interval
    type: duration
    default: 10s
  take-over:
    summary: |
      the present holder of a name that koi may replace: an address, the target of a CNAME, or another owner; the failed
      check has the value
    type: text
    example: 192.0.2.7
example: |
  agent: dns
  name: db.example.com
  server: 192.0.2.53
  key-file: /etc/koi/dns.key
  status: { every: 2s }
