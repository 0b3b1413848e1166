# The settings that are whole numbers, and their limits.
port: { from: 1, to: 65535 }
