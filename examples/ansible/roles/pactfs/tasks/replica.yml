---
- name: Restart one replica
  when: inventory_hostname == pactfs_turn
  block:
    - name: Install on {{ pactfs_turn }}
      ansible.builtin.include_tasks: install.yml
      when: pactfs_needs_install

    # The settings come first, because they may pin the state version.
    - name: Configure the replica
      ansible.builtin.import_tasks: configure.yml

    - name: Restart the replica of {{ pactfs_turn }}
      ansible.builtin.command: "{{ pactfs_ctl }} host upgrade replica --wait {{ pactfs_wait }}"
      register: pactfs_restart
      changed_when: pactfs_restart.rc == 0 and (pactfs_restart.stdout | from_json).changed

    - name: Note the restart
      ansible.builtin.set_fact:
        pactfs_needs_restart: false

- name: Stop all hosts after a failure
  ansible.builtin.fail:
    msg: The run has stopped at {{ pactfs_turn }}.
  when: pactfs_turn not in ansible_play_batch
