---
# A status also shows a former member while its replica runs.
- name: Remove a member
  ansible.builtin.command: "{{ pactfs_ctl }} member remove {{ item.id }}"
  delegate_to: "{{ pactfs_inviters[0] }}"
  run_once: true
  loop: "{{ pactfs_leaving }}"
  loop_control:
    label: "{{ item.address }}"
  register: pactfs_removal
  changed_when: pactfs_removal.rc == 0
  failed_when: pactfs_removal.rc != 0 and 'no member with this id' not in pactfs_removal.stderr
