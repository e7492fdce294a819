---
- name: Write the settings of {{ pactfs_service.unit }}
  ansible.builtin.blockinfile:
    path: /etc/pactfs/{{ pactfs_service.file }}
    block: |-
      {% for name, value in pactfs_service.settings | dictsort %}
      {{ name }}={{ value | quote }}
      {% endfor %}
    create: true
    mode: "0644"
  when: pactfs_service.runs | bool
  register: pactfs_written

- name: Switch {{ pactfs_service.unit }}
  ansible.builtin.systemd:
    name: "{{ pactfs_service.unit }}"
    enabled: "{{ pactfs_service.runs | bool }}"
    state: "{{ 'restarted' if pactfs_written.changed else 'started' if pactfs_service.runs | bool else 'stopped' }}"
  register: pactfs_switched
