---
# docs/ansible.md describes these variables, and pactfs_file and pactfs_address, which have no default.
pactfs_settings: {}
pactfs_restart_mounts: false
pactfs_wait: 2m
pactfs_backups: /var/backups/pactfs-upgrades
