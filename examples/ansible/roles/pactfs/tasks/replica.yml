---
- name: Install on {{ pactfs_turn }}
  ansible.builtin.include_tasks: install.yml
  when: inventory_hostname == pactfs_turn and pactfs_needs_install

- name: Restart the replica of {{ pactfs_turn }}
  ansible.builtin.command: "{{ pactfs_ctl }} host upgrade replica --wait {{ pactfs_wait }}"
  when: inventory_hostname == pactfs_turn
  register: pactfs_restart
  changed_when: pactfs_restart.rc == 0 and (pactfs_restart.stdout | from_json).changed

- name: Stop all hosts after a failure
  ansible.builtin.fail:
    msg: The upgrade has stopped at {{ pactfs_turn }}.
  when: pactfs_turn not in ansible_play_batch
