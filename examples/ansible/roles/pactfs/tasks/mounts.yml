---
- name: Reload the mounts
  ansible.builtin.command: "{{ pactfs_ctl }} host upgrade mounts {{ '--force' if pactfs_restart_mounts | bool else '' }}"
  register: pactfs_reload
  changed_when: pactfs_reload.stdout | length > 0 and (pactfs_reload.stdout | from_json).changed
  failed_when: pactfs_reload.rc != 0 and (pactfs_restart_mounts | bool or not pactfs_reload.stdout)

- name: Name the mounts that keep their old program
  ansible.builtin.debug:
    msg: "{{ pactfs_reload.stderr_lines + ['To restart these mounts, run again with -e pactfs_restart_mounts=true.'] }}"
  when: pactfs_reload.rc != 0
