---
# A replica in a crash loop can look healthy between two crashes.
- name: Check that the replica stays up
  ansible.builtin.shell: |
    show() { TZ=UTC systemctl show --value --property "$1" pactd.service; }
    age() { echo $(($(date +%s) - $(date +%s -d "$(show ActiveEnterTimestamp)"))); }
    for _ in $(seq {{ pactfs_wait_seconds }}); do
      case $(show ActiveState) in
      active) if [ "$(show NRestarts)" = 0 ] || [ "$(age)" -ge {{ pactfs_stable_seconds }} ]; then exit; fi ;;
      failed) break ;;
      esac
      sleep 1
    done
    journalctl --quiet --unit pactd.service --lines 15 --output cat
    exit 1
  when: pactfs_role == 'replica'
  register: pactfs_stable
  changed_when: false
  failed_when: false

- name: Check that the mount reaches the leader
  ansible.builtin.shell: >-
    timeout {{ pactfs_wait | quote }} sh -c 'until test -d /mnt/pact/.pact && sync /mnt/pact; do sleep 1; done' &&
    cat /mnt/pact/.pact/ensemble
  register: pactfs_mounted
  changed_when: false
  failed_when: false

- name: Report a replica that does not stay up
  ansible.builtin.fail:
    msg: "The replica does not stay up. Remove the cause, and run again. journalctl -u pactd ends with: {{ pactfs_stable.stdout }}"
  when: pactfs_stable.rc | default(0) != 0

- name: Report a mount that does not work
  ansible.builtin.fail:
    msg: >-
      {{ 'This host mounts another cluster. Run pactctl leave there.' if pactfs_mounted.rc == 0 else
         '/mnt/pact reaches no leader. See journalctl -u pactfs@mnt-pact there, and check the firewall.' }}
  when: pactfs_clusters[0] not in pactfs_mounted.stdout

- name: Check that all members work
  run_once: true
  when: pactfs_nothing_failed
  block:
    - name: Wait until all members work
      ansible.builtin.shell: "{{ pactfs_ctl }} status && {{ pactfs_ctl }} health"
      delegate_to: "{{ pactfs_inviters[0] }}"
      register: pactfs_health
      until: pactfs_health | pactfs_problems(pactfs_addresses) | length == 0
      delay: 5
      retries: "{{ pactfs_wait_seconds | int // 5 + 1 }}"
      changed_when: false
      ignore_errors: true # The next task has the remedy.

    - name: Report the members that do not work
      ansible.builtin.fail:
        msg: "{{ pactfs_health | pactfs_problems(pactfs_addresses) | join(' ') }}"
      when: pactfs_health is failed
