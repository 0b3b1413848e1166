# All hosts have the same key. Nothing keeps running on a standby, with any settings.
names: { key-file: password }
idle-standby: {}
