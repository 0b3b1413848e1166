# The package for the hosts: a .deb or an .rpm on the machine that runs Ansible. The default is a clone's own.
koi_package: "{{ lookup('fileglob', playbook_dir + '/../../dist/koi_*.deb') }}"
# The name of the cluster.
koi_cluster: koi
# The hosts that only vote.
koi_witnesses: "{{ groups['koi_witnesses'] | default([]) }}"
# All hosts of the cluster. The first one creates the CA, and each host that is no witness gets a copy.
koi_hosts: "{{ (groups['koi'] + koi_witnesses) | unique }}"
# The value of `timing` in koi.yaml, such as `default`, or { preset: virtual, demoteGrace: 5s }. Without one, a new
# cluster gets `virtual` if any of its hosts is a virtual machine.
# The role restarts nothing: on a running cluster, type `koi-setup set-times` with the same times first.
koi_timing: {}
# A directory with services on the machine that runs Ansible, as `koi-setup fetch-services` writes it. Your own tasks
# must bring their programs and password files first.
koi_services: ""
