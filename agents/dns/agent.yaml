summary: a DNS name that points to the master
description: |
  The master sends signed dynamic updates (RFC 2136) to the zone's primary name server. A TXT record, `_koi.NAME`,
  marks the name as koi's, and makes the server reject a late update from a former master. While there is no master,
  the name keeps pointing to the last one.

  The agent needs the package bind9-dnsutils. In the manual, guides/dns.md shows how to configure BIND and Knot.
settings:
  name:
    summary: the fully qualified name that clients use
    type: text
    required: true
    example: db.example.com
  server:
    summary: the address of the zone's primary name server; do not use a secondary or a resolver
    type: address
    required: true
    example: 192.0.2.53
  key-file:
    summary: a file that contains the TSIG key, as `tsig-keygen` prints it; it must be readable only by root
    type: path
    required: true
    example: /etc/koi/dns.key
  zone:
    summary: the zone that contains the name; defaults to the name without its first label
    type: text
    example: example.com
  port:
    summary: the name server's TCP port
    type: number
    default: 53
  addresses:
    summary: |
      the IPv4 and IPv6 addresses of each host, as HOST=ADDRESS; defaults to the address from which the host connects
      to the electors
    type: text
    many: true
    example: [a=192.0.2.1, "a=2001:db8::1", b=192.0.2.2, "b=2001:db8::2"]
  ttl:
    summary: how long clients may cache an answer, in whole seconds; koi adds this to its estimate of the takeover time
    type: duration
    default: 5s
  interval:
    summary: how often the master looks up the name; the standbys wait six times as long between tests of their key
    type: duration
    default: 10s
  take-over:
    summary: |
      lets koi take over a name that is already in use; set it to the name's current address, CNAME target or owner,
      as shown by the check that fails while the name is in use
    type: text
    example: 192.0.2.7
example: |
  agent: dns
  name: db.example.com
  server: 192.0.2.53
  key-file: /etc/koi/dns.key
  status: { every: 2s }
