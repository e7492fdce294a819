---
# docs/ansible.md describes these variables, and those that have no default.
pactfs_settings: {}
pactfs_remove: []
pactfs_backup_settings: {}
pactfs_metrics_settings: {}
pactfs_restart_mounts: false
pactfs_wait: 2m
pactfs_backups: /var/backups/pactfs-upgrades
