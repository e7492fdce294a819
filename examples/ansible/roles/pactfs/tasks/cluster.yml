---
- name: Configure the replicas that do not run
  ansible.builtin.include_tasks: settings.yml
  when: pactfs_role == 'replica' and pactfs_unit.rc != 0

# A mount's start lasts until a majority of the replicas runs.
- name: Start the stopped units
  ansible.builtin.systemd:
    name: "{{ item }}"
    enabled: true
    state: started
    no_block: true
  loop: "{{ pactfs_host.stopped }}"

# A host that is down, or that this run leaves out, may belong to a cluster.
- name: Found the cluster if every host of the inventory is unused
  ansible.builtin.command: "{{ pactfs_ctl }} init {{ pactfs_address | quote }}"
  when:
    - inventory_hostname == groups.pactfs_replicas[0]
    - pactfs_all_hosts is subset(ansible_play_batch)
    - pactfs_all_hosts | map('extract', hostvars, ['pactfs_host', 'role']) | unique == ['unused']
  register: pactfs_init
  changed_when: pactfs_init.rc == 0 and (pactfs_init.stdout | from_json).changed

- name: Ask the replicas for their cluster
  ansible.builtin.shell: >-
    test -e /etc/pactfs/replica.key &&
    timeout {{ pactfs_wait }} sh -c 'until said=$({{ pactfs_ctl }} health 2>&1);
    do case $said in *"{{ pactfs_key_refusal }}"*) exit 1 ;; esac; sleep 1; done' &&
    {{ pactfs_ctl }} status
  delegate_to: "{{ item }}"
  loop: "{{ groups.pactfs_replicas }}"
  run_once: true
  ignore_unreachable: true
  ignore_errors: true # Otherwise run_once ends the play at a replica that is down.
  register: pactfs_answers
  changed_when: false
  failed_when: false

- name: Note the replicas that can invite
  vars:
    pactfs_healthy: "{{ pactfs_answers.results | selectattr('rc', 'defined') | selectattr('rc', 'eq', 0) }}"
    pactfs_statuses: "{{ pactfs_healthy | map(attribute='stdout') | map('from_json') }}"
  ansible.builtin.set_fact:
    pactfs_inviters: "{{ pactfs_healthy | map(attribute='item') }}"
    pactfs_clusters: "{{ pactfs_statuses | map(attribute='cluster') | unique }}"
    pactfs_members: "{{ pactfs_statuses[0].members | default([]) }}"
  run_once: true

- name: Stop unless exactly one cluster runs
  ansible.builtin.fail:
    msg: >-
      The replicas have {{ pactfs_clusters | length }} working clusters. A cluster is founded only if every host of the inventory
      takes part in the run, and is unused. See pactctl host status and pactctl status. If most replicas have new addresses, see
      pactctl host renumber.
  when: pactfs_clusters | length != 1

- name: Try the host's key
  ansible.builtin.command: "{{ pactfs_ctl }} whoami"
  when: pactfs_host.role in ['client', 'replica'] and inventory_hostname not in pactfs_inviters
  register: pactfs_key
  changed_when: false
  failed_when: false

- name: Report a revoked host
  ansible.builtin.fail:
    msg: >-
      The cluster refuses this host's key, so the host was revoked or has missed a change of keys. Delete its line, or admit the host
      again with: ssh {{ pactfs_inviters[0] }} pactctl invite --once{{ ' --replica' if pactfs_host.role == 'replica' else '' }} |
      ssh {{ inventory_hostname }} pactctl join -
  when: pactfs_key_refusal in pactfs_key.stderr | default('')
