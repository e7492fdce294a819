---
# These tasks restart nothing.
- name: Refuse to mix the archive and the package
  ansible.builtin.stat:
    path: "{{ '/usr/local/bin/pactd' if pactfs_is_package else '/usr/bin/pactd' }}"
  register: pactfs_other
  failed_when: pactfs_other.stat.exists

- name: Copy the release
  ansible.builtin.copy:
    src: "{{ pactfs_file }}"
    dest: "{{ pactfs_directory }}/"
    mode: "0644"
  diff: false
  register: pactfs_copy

- name: Install the package
  ansible.builtin.apt:
    deb: "{{ pactfs_copy.dest }}"
    allow_downgrade: true
    policy_rc_d: 101
  when: pactfs_is_package

- name: Install the archive
  ansible.builtin.shell:
    cmd: >-
      set -e; rm -rf unpacked; mkdir unpacked;
      tar -xf {{ pactfs_copy.dest | quote }} -C unpacked --strip-components=1;
      unpacked/install; rm -r unpacked
    chdir: "{{ pactfs_directory }}"
  changed_when: true
  when: not pactfs_is_package

- name: Record the release, and ask for the host's status again
  ansible.builtin.shell: "{{ pactfs_ctl }} host status && mv {{ pactfs_copy.dest | quote }} {{ pactfs_directory }}/installed"
  register: pactfs_installed
  changed_when: true

- name: Note the new status
  ansible.builtin.set_fact:
    pactfs_host: "{{ pactfs_installed.stdout | from_json }}"
    pactfs_needs_install: false
