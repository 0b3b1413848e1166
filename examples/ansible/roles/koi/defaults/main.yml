# The package for the hosts: a .deb or an .rpm on the machine that runs Ansible. The default is a clone's own.
koi_package: "{{ lookup('fileglob', playbook_dir + '/../../dist/koi_*.deb') }}"
# The command that starts koi-setup on that machine, as a list. By default, the role unpacks the one in the package. If
# that machine has another processor than the hosts, install koi there, and write [koi-setup].
koi_setup: []
# Further options for `koi-setup apply`, such as [--remove, d].
koi_options: []

# A directory with cluster.yaml and services, as `koi-setup export` writes it. With it, the variables below are unused.
koi_directory: ""

# The name of the cluster.
koi_cluster: koi
# The hosts that only vote.
koi_witnesses: "{{ groups['koi_witnesses'] | default([]) }}"
# All hosts of the cluster. They keep all settings that these variables do not cover.
koi_hosts: "{{ (groups['koi'] + koi_witnesses) | unique }}"
# The value of `timing` in koi.yaml, such as `default`, or { preset: virtual, demoteGrace: 5s }. Without one, a new
# cluster gets `virtual` if any of its hosts is a virtual machine, and a running cluster keeps its times.
koi_timing: {}
# A directory with services on the machine that runs Ansible, as `koi-setup fetch-services` writes it. Your own tasks
# must bring their programs and units first.
koi_services: ""
