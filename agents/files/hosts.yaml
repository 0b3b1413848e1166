# The settings that name hosts, and when those must exist.
first-host: at-first
