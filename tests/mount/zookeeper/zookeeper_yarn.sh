#!/bin/bash
# Two unmodified ResourceManagers of YARN keep their state on three replicas, and fence each other with ACLs. A client submits
# applications while leaders of the replicas are killed, and while the active ResourceManager is frozen or killed. No accepted
# application is lost. There is no NodeManager, so the applications stay in the queue.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"

# Hadoop does not always log that its session is connected, so the wait is for the port of the administration.
start_manager() {
    start_server "manager-$1" 'listener on 8033: starting' java @yarn/options -Dn="$1" \
        org.apache.hadoop.yarn.server.resourcemanager.ResourceManager
}

api() { http -H Content-Type:application/json "http://127.0.0.$1:8088/ws/v1/cluster/$2?user.name=test" "${@:3}"; } # I PATH [OPTION...]
has_state() { [[ $(api "$1" info --max-time 2) == *"\"haState\":\"$2\""* ]]; }
active() { if has_state 2 ACTIVE; then echo 2; else has_state 1 ACTIVE && echo 1; fi; }
is_accepted() { [[ $(api "$1" "apps/$2/state") == *ACCEPTED* ]]; } # I ID

# YARN answers a submission before the application is stored. Only the state ACCEPTED is an acknowledgement.
submit() { # NAME
    local i
    i=$(active) || return
    api "$i" apps/new-application -X POST | jq --arg name "$1" -f yarn/application.jq >submission || return
    api "$i" apps -d @submission && happens_within 10 is_accepted "$i" "$(grep -o 'application_[0-9_]*' submission)"
}

# A step that was repeated can have two applications.
applications() { api "$1" apps | jq -r '.apps.app[] | select(.state == "ACCEPTED").name' | sort -nu; }

prepare yarn --add-opens=java.base/java.lang=ALL-UNNAMED
hadoop_settings yarn hadoop.zk.address
start_served --zookeeper-max-write 1023K
start_manager 1
must "the first ResourceManager is active" eventually has_state 1 ACTIVE
start_manager 2
must "the second stands by" eventually has_state 2 STANDBY
start_steps applications submit
must "applications are accepted" work_goes_on applications
work_outlives_leaders applications

# A ResourceManager resigns if a repeated write finds its own znode, so a killed leader can have caused a failover.
old=$(active) || fail "no ResourceManager is active"
new=$((3 - old))
freeze "$(pid_of "manager-$old")"
must "the active ResourceManager is frozen: the other takes over" eventually has_state $new ACTIVE
must "applications are accepted" work_goes_on applications
kill -CONT "$(pid_of "manager-$old")"
must "the frozen one wakes up, and stands by" eventually has_state "$old" STANDBY

crash manager-$new
leader_dies
must "the active ResourceManager dies with the leader of the replicas: the other takes over" eventually has_state "$old" ACTIVE
must "applications are accepted" work_goes_on applications
check "the client ends" stop_work applications
check "all $(steps applications) applications are there" lists_all_steps applications applications "$old"
finish_systems
