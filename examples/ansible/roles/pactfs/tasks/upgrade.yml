---
- name: List the replicas
  vars:
    pactfs_present: "{{ ansible_play_batch | map('extract', hostvars) | map(attribute='pactfs_unit.rc') | zip(ansible_play_batch) }}"
  ansible.builtin.set_fact:
    pactfs_running: "{{ pactfs_present | selectattr('0', 'eq', 0) | map('last') }}"
    pactfs_stopped: "{{ pactfs_present | selectattr('0', 'eq', 3) | map('last') | select('in', groups.pactfs_replicas) }}"
  run_once: true

- name: Take a backup before another program runs
  ansible.builtin.command: "{{ pactfs_ctl }} backup --retain 10 {{ pactfs_backups | quote }}"
  delegate_to: "{{ pactfs_running[0] }}"
  run_once: true
  any_errors_fatal: true
  when: pactfs_running | map('extract', hostvars, 'pactfs_is_outdated') is any
  changed_when: true

# A stopped replica comes first, because no other replica is restarted without it.
- name: Restart one replica at a time
  ansible.builtin.include_tasks: replica.yml
  loop: "{{ pactfs_stopped + pactfs_running }}"
  loop_control:
    loop_var: pactfs_turn
