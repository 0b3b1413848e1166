# Nothing runs on a standby, whatever the settings are.
idle-standby: {}
