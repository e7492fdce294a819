---
- name: Pass an invitation to the host
  block:
    - name: Invite the host
      ansible.builtin.command: "{{ pactfs_ctl }} invite --once --expires 1h {{ '--replica' if pactfs_role == 'replica' else '' }}"
      delegate_to: "{{ pactfs_inviters[0] }}"
      throttle: 1
      no_log: true
      register: pactfs_invitation
      changed_when: true

    - name: Join the cluster
      ansible.builtin.command:
        cmd: "{{ pactfs_ctl }} join {{ '--address ' ~ pactfs_address | quote if pactfs_role == 'replica' else '' }} -"
        stdin: "{{ (pactfs_invitation.stdout | from_json).invitation }}"
      throttle: 1
      no_log: true
      register: pactfs_join
      changed_when: pactfs_join.rc == 0 and (pactfs_join.stdout | from_json).changed
  rescue:
    # no_log also hides the reason of a failure. No message of pactctl quotes an invitation.
    - name: Say why the host has not joined
      ansible.builtin.fail:
        msg: "{{ (pactfs_join | default(pactfs_invitation)).stderr | default('pactctl did not run') }}"
