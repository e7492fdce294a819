---
pactfs_is_package: "{{ pactfs_file.endswith('.deb') }}"
pactfs_directory: /var/lib/pactfs-ansible
pactfs_role: "{{ 'replica' if inventory_hostname in groups.pactfs_replicas else 'client' }}"
pactfs_all_hosts: "{{ groups.pactfs_replicas + groups.pactfs_clients | default([]) }}"
# Delegated tasks also use this variable, so it must fit the archive and the package.
pactfs_ctl: env PATH=/usr/local/bin:/usr/bin:/bin pactctl --json
