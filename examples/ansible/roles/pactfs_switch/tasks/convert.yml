---
- name: Ask the server for its role
  pactfs_server_mode:
    address: "{{ pactfs_switch_check.client_address }}"
  register: pactfs_switch_server

- name: Rehearse on one follower
  ansible.builtin.command: "{{ pactfs_switch_command }}"
  when: pactfs_switch_rehearses and inventory_hostname == pactfs_switch_first
  changed_when: true

- name: Confirm that the other hosts still serve
  pactfs_server_mode:
    address: "{{ pactfs_switch_check.client_address }}"
    wait_seconds: "{{ pactfs_switch_wait_seconds }}"
  when: pactfs_switch_rehearses and inventory_hostname != pactfs_switch_first

- name: Convert the other hosts at once
  ansible.builtin.command: "{{ pactfs_switch_command }}"
  when: not pactfs_switch_rehearses or inventory_hostname != pactfs_switch_first
  register: pactfs_switch_converted
  changed_when: pactfs_switch_converted.rc == 0 and (pactfs_switch_converted.stdout | from_json).outcome != 'unchanged'

- name: Wait for the leader of pactd
  ansible.builtin.command: "{{ pactfs_switch_ctl }} health"
  when: pactfs_switch_to == 'pactd'
  register: pactfs_switch_health
  until: pactfs_switch_health.rc == 0
  retries: "{{ pactfs_switch_wait_seconds }}"
  delay: 1
  changed_when: false

- name: Wait until the host serves its clients
  pactfs_server_mode:
    address: "{{ pactfs_switch_check.client_address }}"
    wait_seconds: "{{ pactfs_switch_wait_seconds }}"
  when: pactfs_switch_check.client_address.port != 0
