---
- name: Switch the daily backup
  vars:
    pactfs_service: {file: backup, unit: pactfs-backup.timer, runs: "{{ pactfs_daily_backup }}", settings: "{{ pactfs_backup_settings }}"}
  ansible.builtin.include_tasks: service.yml
  when: pactfs_daily_backup is defined and pactfs_role == 'replica'

# Otherwise a wrong directory would show only at night.
- name: Take a backup if the settings are new, or the last backup has failed
  ansible.builtin.shell: >-
    if {{ pactfs_switched.changed | lower }} || systemctl is-failed --quiet pactfs-backup.service;
    then systemctl start pactfs-backup.service && echo taken; fi
  when: pactfs_daily_backup | default(false) | bool and pactfs_role == 'replica'
  register: pactfs_first_backup
  changed_when: pactfs_first_backup.stdout == 'taken'

- name: Switch the mount's metrics
  vars:
    pactfs_service: {file: metrics, unit: pactfs-metrics@mnt-pact, runs: "{{ pactfs_metrics }}", settings: "{{ pactfs_metrics_settings }}"}
  ansible.builtin.include_tasks: service.yml
  when: pactfs_metrics is defined
