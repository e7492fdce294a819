---
pactfs_switch_ctl: env PATH=/usr/local/bin:/usr/bin:/bin pactctl --json
pactfs_switch_command: >-
  {{ pactfs_switch_ctl }} {{ 'from' if pactfs_switch_to == 'pactd' else 'to' }}-zookeeper
  {{ '--accept ' ~ pactfs_switch_accept | join(',') | quote if pactfs_switch_accept else '' }}
  {{ '-f' if pactfs_switch_force | bool else '' }} --unit {{ pactfs_zookeeper_unit | quote }} {{ pactfs_zoo_cfg | quote }}
pactfs_switch_wait_seconds: 120
pactfs_switch_hosts: "{{ ansible_play_hosts | map('extract', hostvars) }}"
# A host can be spared for the rehearsal only if all hosts serve with the old system.
pactfs_switch_rehearses: >-
  {{ ansible_play_hosts | length >= 3
     and pactfs_switch_hosts | rejectattr('pactfs_switch_server.mode', 'in', ['leader', 'follower']) | length == 0
     and pactfs_switch_hosts | selectattr('pactfs_switch_check.system', 'eq', pactfs_switch_to) | length == 0 }}
pactfs_switch_first: >-
  {{ pactfs_switch_hosts | selectattr('pactfs_switch_server.mode', 'eq', 'follower') | map(attribute='inventory_hostname') | last }}
