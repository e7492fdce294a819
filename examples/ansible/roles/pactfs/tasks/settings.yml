---
- name: Configure the replica
  ansible.builtin.import_tasks: configure.yml

- name: Write the settings of a new replica of 1.4.0
  ansible.builtin.lineinfile:
    path: /etc/pactfs/pactd.conf
    regexp: "^{{ item.key }} *="
    line: "{{ item.key }} = {{ item.value }}"
  loop: "{{ pactfs_all_settings | dict2items }}"
  when: not pactfs_can_configure and pactfs_host.role != 'replica'

# The settings can name a disk that has kept its data through a reinstallation.
- name: Ask for the host's status with the settings
  ansible.builtin.command: "{{ pactfs_ctl }} host status"
  register: pactfs_configured
  changed_when: false

- name: Note that status
  ansible.builtin.set_fact:
    pactfs_host: "{{ pactfs_configured.stdout | from_json }}"
