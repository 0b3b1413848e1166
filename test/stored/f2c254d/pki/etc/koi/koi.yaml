# The configuration of this host, made by `koi-admin pki init`: koi.yaml(5) tells of every key, and
# `koi-admin check-config` of what follows from them.
cluster: shop

# Who this host is. Everything else can be the same on all hosts.
name: a

# Of those that can lead, the one with the highest priority does.
electors:
  - { name: a, address: "192.0.2.1:42012", priority: 3 }
  - { name: b, address: "192.0.2.2:42012", priority: 2 }
  - { name: c, address: "192.0.2.3:42012", priority: 1 }

# Peers show certificates. They are made by `koi-admin pki`.
tls:
  ca: tls/ca.pem
  certificate: tls/host.pem
  key: tls/host.key
