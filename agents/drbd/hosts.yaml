# The settings that name hosts, and when those must exist.
hosts: later
