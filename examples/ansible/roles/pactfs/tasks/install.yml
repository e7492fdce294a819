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

# The module apt would skip a rebuilt package with the same number. The lists of packages may be empty or stale.
# SYSTEMD_OFFLINE keeps the package from restarting the replica.
- name: Install the package
  ansible.builtin.shell: |
    set -e
    install_package() {
      SYSTEMD_OFFLINE=1 apt-get install --yes --reinstall --allow-downgrades --allow-change-held-packages --no-remove \
        --no-install-recommends -o DPkg::Lock::Timeout={{ pactfs_wait_seconds }} {{ pactfs_copy.dest | quote }}
    }
    if ! install_package; then
      apt-get update || true
      install_package
    fi
    systemctl daemon-reload
  environment:
    DEBIAN_FRONTEND: noninteractive
    NEEDRESTART_SUSPEND: "1"
  changed_when: true
  when: pactfs_is_package

# The archive is unpacked where its programs will run, because /var and /tmp may have the option noexec.
- name: Install the archive
  ansible.builtin.shell: |
    set -e
    unpacked=$(mktemp -d /usr/local/pactfs-unpacked.XXXXXX)
    trap 'rm -rf "$unpacked"' EXIT
    tar -xf {{ pactfs_copy.dest | quote }} -C "$unpacked" --strip-components=1
    "$unpacked/install"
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
