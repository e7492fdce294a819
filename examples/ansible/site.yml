---
- name: Set up or upgrade a pactfs cluster
  hosts: pactfs_replicas:pactfs_clients
  become: true
  gather_facts: false
  roles:
    - pactfs
