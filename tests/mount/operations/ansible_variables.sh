#!/bin/bash
# The role of examples/ansible finds the replicas' addresses wherever they are set, and chooses the address for the metrics.
# The role only inspects this host, and mocks answer its commands.
# Label: soak
# shellcheck source=tests/mount/support/lib.sh
. "$(dirname "$0")/../support/lib.sh"
installed ansible-playbook || skip
ANSIBLE_ROLES_PATH=$(realpath "$(dirname "$0")/../../../examples/ansible/roles")
export ANSIBLE_ROLES_PATH ANSIBLE_HOME=$WORK/home ANSIBLE_REMOTE_TMP=$WORK/tmp PATH=$WORK/bin:$PATH
cd "$WORK" || exit 1
printf '#!/bin/sh\nexit 4\n' | install -D /dev/stdin bin/systemctl
printf '127.0.1.1 own\n10.0.0.2 other\n' >hosts
mount --bind hosts /etc/hosts || fail "cannot replace /etc/hosts"
touch pactfs.deb
cat >inventory <<'END'
[pactfs_replicas]
a node=own http=0.0.0.0:7381
b node=other http=other:7381 pactfs_address="{{ ansible_default_ipv4.address }}"
END

holds_in_play() { # CONDITION OPTION...
    cat >play.yml <<END
- hosts: all
  gather_facts: false
  vars: {pactfs_address: "{{ node }}", pactfs_file: pactfs.deb, members: [{id: 1, role: leader, address: "own:7181"},
                                                                          {id: 2, role: follower, address: "other:7181"}]}
  tasks:
    - import_role: {name: pactfs, tasks_from: inspect}
    - assert: {that: "$1"}
END
    ansible-playbook -i inventory -c local play.yml "${@:2}" \
        -e "ansible_python_interpreter=/usr/bin/python3 pactfs_directory=$WORK pactfs_ctl=$WORK/bin/systemctl" </dev/null >played 2>&1 ||
        { tail played && return 1; }
}

check "the play can set the addresses" holds_in_play "pactfs_addresses == {'a': 'own', 'b': 'other'}"
check "a replica without its facts is no difference" \
    holds_in_play 'members | pactfs_differences(pactfs_addresses, [], pactfs_unknown) == []' --limit a
check "  but keeps the role from removing a member" not holds_in_play true --limit a -e pactfs_remove=other
check "  and is named" grep 'in the inventory for b' played
check "only a name on loopback puts the metrics on all addresses" holds_in_play 'pactfs_all_settings.http == http' -e pactfs_metrics=true
finish
