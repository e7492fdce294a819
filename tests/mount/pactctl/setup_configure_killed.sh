#!/bin/bash
# A host configure that was killed is finished by the next one. A script stands in for systemctl.
# shellcheck source=tests/mount/support/setup.common
. "$(dirname "$0")/../support/setup.common"
cd "$WORK" || exit 1

ln -s /etc/pactfs 1
mkdir bin /etc/pactfs
echo "data = $WORK/data" >1/pactd.conf
found
mount -t tmpfs none /run && mkdir -p /run/systemd/system
# A restart records the settings that the replica would read, and fails for the value 13h. The file `kill` ends pactctl first.
install /dev/stdin bin/systemctl <<END
#!/bin/sh
case "\$*" in
*MainPID*) echo ${REPLICA_PIDS[1]} ;;
restart*)
    if rm "$WORK/kill" 2>/dev/null; then kill -9 \$PPID && exit 1; fi
    sed -n 's/^history = \([^ ]*\).*/\1/p' /etc/pactfs/pactd.conf >"$WORK/in-effect"
    ! grep -qx 13h "$WORK/in-effect" ;;
esac
END
PATH=$WORK/bin:$PATH
configure() { on 1 -j host configure - <<<"history = $1"; }

touch kill
status_is 137 configure 2h
gives "the next run restarts the replica" '{"changed":true,"restarted":true}' configure 2h
gives "with the new settings" 2h cat in-effect
gives "a third run changes nothing" '{"changed":false,"restarted":false}' configure 2h

cp 1/pactd.conf before
touch kill
status_is 137 configure 13h
status_is 1 configure 13h
has_said 'the former settings are back'
check "which are those from before the killed run" cmp before 1/pactd.conf
gives "and are in effect" 2h cat in-effect
check "no copy is left" test ! -e 1/pactd.conf.former
stop 1
finish
