# The settings that are whole numbers, and their limits.
port: { from: 1, to: 65535 }
min-replicas-to-write: { from: 0, to: 2147483647 }
accept-loss: { from: 0 }
