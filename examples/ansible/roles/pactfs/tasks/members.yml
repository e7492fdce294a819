---
- name: Remove the named members that are down
  vars:
    pactfs_leaving: "{{ pactfs_members | pactfs_members_to_remove(pactfs_named, pactfs_addresses) | rejectattr('reachable') }}"
  ansible.builtin.import_tasks: remove.yml

- name: Join the new hosts
  ansible.builtin.include_tasks: join.yml
  when: pactfs_init is skipped and pactfs_host.role not in [pactfs_role, 'replica']

# The move restarts the replica. So a replica that still works waits until the others can do without it.
- name: Move the replicas that have a new address
  vars:
    pactfs_own: "{{ pactfs_members | selectattr('id', 'eq', pactfs_host.id) }}"
  ansible.builtin.shell: |
    {% if pactfs_own[0].role in ['leader', 'follower'] %}
    timeout {{ pactfs_wait }} sh -c 'until {{ pactfs_ctl }} health --strict >/dev/null; do sleep 1; done' ||
      {{ pactfs_ctl }} health --strict >&2 || exit
    {% endif %}
    {{ pactfs_ctl }} host move {{ pactfs_address | quote }}
  throttle: 1
  when:
    - pactfs_can_configure and pactfs_own | length > 0
    - not (pactfs_host.address | pactfs_is_same_address(pactfs_address) and pactfs_own | pactfs_members_at([pactfs_address]))
  changed_when: true

# A member that works stays until its successor has joined.
- name: Remove the other named members
  vars:
    pactfs_leaving: "{{ pactfs_members | pactfs_members_to_remove(pactfs_named, pactfs_addresses) | selectattr('reachable') }}"
  ansible.builtin.import_tasks: remove.yml
  when: pactfs_nothing_failed and groups.pactfs_replicas is subset(ansible_play_batch)

- name: Ask for the members
  ansible.builtin.command: "{{ pactfs_ctl }} status"
  delegate_to: "{{ pactfs_inviters[0] }}"
  run_once: true
  register: pactfs_listed
  changed_when: false

- name: Check that the members are the inventory's replicas
  vars:
    pactfs_found: >-
      {{ (pactfs_listed.stdout | from_json).members | pactfs_differences(pactfs_addresses, pactfs_named, pactfs_unknown) }}
  ansible.builtin.fail:
    msg: "{{ pactfs_found | join(' ') }}"
  run_once: true
  when: pactfs_found | length > 0
