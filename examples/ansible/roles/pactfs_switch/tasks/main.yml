---
- name: Check the direction and the hosts
  ansible.builtin.assert:
    that:
      - pactfs_switch_to | default('') in ['pactd', 'zookeeper']
      - ansible_play_hosts | length == groups.pactfs_replicas | length
    fail_msg: Set pactfs_switch_to to pactd or zookeeper, and run the playbook on all replicas.
    quiet: true
  run_once: true

- name: Check the host
  ansible.builtin.command: "{{ pactfs_switch_command }} -n"
  register: pactfs_switch_checked
  changed_when: false
  check_mode: false

- name: Note the result
  ansible.builtin.set_fact:
    pactfs_switch_check: "{{ pactfs_switch_checked.stdout | from_json }}"

- name: Show the warnings
  ansible.builtin.debug:
    var: pactfs_switch_checked.stderr_lines
  when: pactfs_switch_check.warnings > 0

- name: Convert the hosts
  ansible.builtin.import_tasks: convert.yml
  when: not ansible_check_mode
