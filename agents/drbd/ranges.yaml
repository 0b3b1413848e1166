# The settings that are whole numbers, and their limits.
port: { from: 1, to: 65535 }
minor: { from: 0, to: 255 }
