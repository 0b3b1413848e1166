# The limits of the settings that are numbers.
port: { from: 1, to: 65535 }
