- name: run koi-setup on this machine
  run_once: true
  delegate_to: localhost
  become: false
  # Only `apply` changes anything outside the temporary directory.
  check_mode: false
  vars:
    koi_command: "{{ koi_setup or [koi_work.path + '/usr/lib/koi/node', koi_work.path + '/usr/lib/koi/koi-setup.js'] }}"
    koi_arguments: "{{ [koi_directory or koi_work.path, '--package', koi_package, '-o', 'json'] + koi_options }}"
    koi_environment: { PATH: "{{ koi_work.path }}/bin:{{ lookup('env', 'PATH') }}" }
  block:
    - name: make a temporary directory
      ansible.builtin.tempfile: { state: directory }
      register: koi_work
      changed_when: false

    - name: prepare koi-setup and its files there
      ansible.builtin.shell:
        executable: /bin/bash
        cmd: |
          set -e -o pipefail
          work={{ koi_work.path | quote }} package={{ koi_package | quote }} services={{ koi_services | quote }}
          {% if not koi_setup and koi_package.endswith('.rpm') %}
          rpm2cpio "$package" | cpio -id -D "$work"
          {% elif not koi_setup %}
          dpkg-deb -x "$package" "$work"
          {% endif %}
          chmod 700 "$work"
          mkdir "$work/bin"
          printf '#!/bin/sh\nexec %q -F %q "$@"\n' "$(command -v ssh)" "$work/ssh_config" >"$work/bin/ssh"
          chmod +x "$work/bin/ssh"
          cat >"$work/ssh_config"
          echo {{ koi_description | to_json | quote }} >"$work/cluster.yaml"
          if [ -n "$services" ]; then
            ln -s "$(realpath -e "$services")" "$work/services"
            ln -s "$(realpath "$services/../agents")" "$work/agents"
          fi
        stdin: "{{ lookup('template', 'ssh_config.j2') }}"
      vars:
        koi_description:
          cluster: "{{ koi_cluster }}"
          hosts: "{{ koi_hosts | reject('in', koi_witnesses) | list }}"
          witnesses: "{{ koi_witnesses }}"
          timing: "{{ koi_timing }}"
          keepOtherSettings: true
      changed_when: false

    - name: compare the cluster with its description
      ansible.builtin.command:
        argv: "{{ koi_command + ['diff'] + koi_arguments }}"
      environment: "{{ koi_environment }}"
      register: koi_diff
      changed_when: false
      # Exit code 4: the cluster differs.
      failed_when: koi_diff.rc not in [0, 4] or (koi_diff.stdout | from_json).obstacles | length > 0

    - name: apply the description
      ansible.builtin.command:
        argv: "{{ koi_command + ['apply', '--yes'] + koi_arguments }}"
      environment: "{{ koi_environment }}"
      changed_when: false
      when: not ansible_check_mode and (koi_diff.stdout | from_json).changes | length > 0
  always:
    - name: remove the temporary directory
      ansible.builtin.file: { path: "{{ koi_work.path }}", state: absent }
      changed_when: false

- name: report the changes on each host
  ansible.builtin.debug:
    msg: "{{ (koi_changes | map(attribute='title') | list) + (koi_lines if ansible_diff_mode else []) }}"
  vars:
    koi_changes: "{{ (koi_diff.stdout | from_json).changes | selectattr('hosts', 'contains', inventory_hostname) | list }}"
    koi_files: "{{ koi_changes | map(attribute='files') | flatten | selectattr('host', 'eq', inventory_hostname) | list }}"
    koi_lines: "{{ (koi_files | map(attribute='diff') | join).splitlines() }}"
  when: koi_changes | length > 0
  changed_when: true
