---
- name: Inspect the hosts
  ansible.builtin.import_tasks: inspect.yml

- name: Change the hosts
  when: not ansible_check_mode
  block:
    - name: Upgrade the running replicas
      ansible.builtin.include_tasks: upgrade.yml
      when: ansible_play_batch | map('extract', hostvars, 'pactfs_needs_restart') is any

    - name: Install on the other hosts
      ansible.builtin.include_tasks: install.yml
      when: pactfs_needs_install

    - name: Set up the cluster
      ansible.builtin.import_tasks: cluster.yml

    - name: Upgrade the mounts
      ansible.builtin.include_tasks: mounts.yml
      when: pactfs_host.outdated | length > 0

    - name: Check that the mount reaches the leader
      ansible.builtin.shell: >-
        timeout {{ pactfs_wait | quote }} sh -c 'until test -d /mnt/pact/.pact && sync /mnt/pact; do sleep 1; done' &&
        cat /mnt/pact/.pact/ensemble
      register: pactfs_mounted
      changed_when: false

    - name: Check that the mount belongs to the cluster
      ansible.builtin.assert:
        that: pactfs_clusters[0] in pactfs_mounted.stdout
        fail_msg: This host mounts another cluster. Run pactctl leave there.
        quiet: true
