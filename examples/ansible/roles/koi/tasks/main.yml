- name: copy the package
  ansible.builtin.copy:
    src: "{{ koi_package }}"
    dest: "/var/cache/{{ koi_package | basename }}"
    mode: "0644"
  register: koi_copy

# With --check, a new package has not been copied, so the package manager could not read it.
- name: install the package on Debian
  ansible.builtin.apt:
    deb: "/var/cache/{{ koi_package | basename }}"
  when: koi_package.endswith('.deb') and not (ansible_check_mode and koi_copy is changed)

- name: install the package on other systems
  ansible.builtin.dnf:
    name: "/var/cache/{{ koi_package | basename }}"
    disable_gpg_check: true
  when: koi_package.endswith('.rpm') and not (ansible_check_mode and koi_copy is changed)

- name: check whether the host has a configuration
  ansible.builtin.stat:
    path: /etc/koi/koi.yaml
  register: koi_configuration

- name: end a check of a new host, since the other tasks need koi
  ansible.builtin.meta: end_host
  when: ansible_check_mode and not koi_configuration.stat.exists

- name: check whether the host is a virtual machine
  ansible.builtin.command: systemd-detect-virt --vm --quiet
  register: koi_vm
  check_mode: false
  changed_when: false
  failed_when: false

- name: make the CA and the configuration
  ansible.builtin.command:
    cmd: "koi-setup pki init --cluster {{ koi_cluster }} --name {{ koi_hosts[0] }} {{ koi_hosts | join(' ') }}"
    creates: /etc/koi/pki/ca.pem
  register: koi_ca
  when: inventory_hostname == koi_hosts[0]

# The other hosts get a copy of this file.
- name: give a new cluster of virtual machines longer timeouts
  ansible.builtin.lineinfile:
    path: /etc/koi/koi.yaml
    regexp: "^timing:"
    line: "timing: virtual"
  when:
    - koi_ca is changed and koi_timing | length == 0
    - 0 in ansible_play_hosts | map('extract', hostvars, ['koi_vm', 'rc'])

- name: check whether the host has its certificate
  ansible.builtin.stat:
    path: /etc/koi/tls/host.key
  register: koi_key

- name: pack the host's configuration and certificate
  ansible.builtin.shell:
    cmd: "set -o pipefail; koi-setup pki bundle {{ inventory_hostname }} | base64"
    executable: /bin/bash
  delegate_to: "{{ koi_hosts[0] }}"
  # Only one koi-setup at a time can use the directory of the CA.
  throttle: 1
  register: koi_bundle
  changed_when: false
  no_log: true
  when: not koi_key.stat.exists

- name: unpack them on the host
  ansible.builtin.shell:
    cmd: base64 --decode | tar -x -C /etc/koi
    stdin: "{{ koi_bundle.stdout }}"
  no_log: true
  when: not koi_key.stat.exists

- name: check whether the host has the CA
  ansible.builtin.stat:
    path: /etc/koi/pki
  register: koi_pki

- name: pack the CA
  ansible.builtin.shell:
    cmd: "set -o pipefail; tar -c -C /etc/koi pki | base64"
    executable: /bin/bash
  delegate_to: "{{ koi_hosts[0] }}"
  register: koi_authority
  changed_when: false
  no_log: true
  when: not koi_pki.stat.exists and inventory_hostname not in koi_witnesses

- name: unpack it on the host
  ansible.builtin.shell:
    cmd: base64 --decode | tar -x -C /etc/koi
    stdin: "{{ koi_authority.stdout }}"
  no_log: true
  when: koi_authority is not skipped

- name: set the times
  ansible.builtin.lineinfile:
    path: /etc/koi/koi.yaml
    regexp: "^timing:"
    line: "timing: {{ koi_timing | to_json }}"
  when: koi_timing | length > 0

- name: copy the services
  ansible.builtin.copy:
    src: "{{ koi_services }}/"
    dest: /etc/koi/services/
    mode: preserve
    directory_mode: "0755"
  when: koi_services | length > 0 and inventory_hostname not in koi_witnesses

- name: start the daemons
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: started
    enabled: true
  loop: "{{ ['koi-elector'] if inventory_hostname in koi_witnesses else ['koi-elector', 'koi-runner'] }}"

- name: wait until the cluster has a leader
  ansible.builtin.command: koi-admin get-cluster --check
  register: koi_verdict
  changed_when: false
  # Exit code 3: there is no leader yet.
  until: koi_verdict.rc != 3
  retries: 30
  delay: 1
  failed_when: koi_verdict.rc == 3
