---
- name: Apply the settings
  ansible.builtin.command:
    cmd: "{{ pactfs_ctl }} host configure --wait {{ pactfs_wait }} -"
    stdin: "{{ pactfs_all_settings | pactfs_config_text }}"
  throttle: 1
  when: pactfs_can_configure
  register: pactfs_applied
  changed_when: pactfs_applied.rc == 0 and (pactfs_applied.stdout | from_json).changed
