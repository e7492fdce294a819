---
- name: Switch from ZooKeeper to pactd, or back
  hosts: pactfs_replicas
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles:
    - pactfs_switch
