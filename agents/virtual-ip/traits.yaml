# Nothing keeps running on a standby, with any settings.
idle-standby: {}
names: { provider: file, environment-file: password }
refuses:
  - { settings: [provider, bgp-sessions], why: either a provider or BGP routes the addresses }
