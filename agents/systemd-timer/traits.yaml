# Which settings need a restart of the service. Nothing runs on a standby, with any settings.
restart: [unit]
idle-standby: {}
