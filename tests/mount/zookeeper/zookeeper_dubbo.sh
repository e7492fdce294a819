#!/bin/bash
# An unmodified Dubbo uses three replicas as its registry and its store of metadata. One consumer discovers providers by their
# interface, and one by their application. No call fails while leaders of the replicas are killed. Both consumers find each new
# provider, also after all earlier providers were killed.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"
consumers=(interface application)

start_provider() { start_server "provider-$1" 'the provider serves' java @dubbo/options service.Provider "2088$1"; }
has_providers() { [[ $(find "$WORK/mnt/dubbo/service.Doubler/providers" -mindepth 1 | wc -l) == "$1" ]]; }

consumers_find() { # I
    local name
    for name in "${consumers[@]}"; do
        must "provider $1 is found by its $name" eventually has_logged "$name" "^answer .* from 2088$1"
    done
}

prepare dubbo
manual_settings dubbo.registry >>dubbo/dubbo.properties
start_served
start_mount "$WORK/mnt"
start_provider 1
for name in "${consumers[@]}"; do
    start_work "$name" java @dubbo/options -Ddubbo.application.service-discovery.migration="FORCE_${name^^}" Consumer
done
consumers_find 1
work_outlives_leaders "${consumers[@]}"
start_provider 2
consumers_find 2
check "the mount shows both providers" eventually has_providers 2
for name in "${consumers[@]}"; do check "no call by $name has failed" not has_logged "$name" '^failed call'; done

crash provider-1
crash provider-2
leader_dies
check "both providers die with the leader of the replicas: their znodes go" eventually has_providers 0
start_provider 3
consumers_find 3
for name in "${consumers[@]}"; do check "all answers by $name were right" stop_work "$name"; done
finish_systems
