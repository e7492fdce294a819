#!/bin/bash
# Two unmodified Solr nodes use three replicas, with a digest ACL. A client adds documents while leaders of the replicas and the
# overseer are killed. No acknowledged document is lost. The test also follows the manual's advice on the status page, and on
# editing a configuration.
# Label: soak
# shellcheck source=tests/mount/support/maven_systems.common
. "$(dirname "$0")/../support/maven_systems.common"
mnt=$WORK/mnt
configset=$mnt/solr/configs/books

start_node() { # I ZK-HOST
    install -D -t "solr/home-$1" solr/solr.xml
    start_server "node-$1" 'the node serves' java @solr/options -DzkHost="$2" Node "$WORK/solr/home-$1" "898$1"
}

api() { http --max-time 120 -H Content-Type:application/json "http://127.0.0.1:898$1/solr/$2" "${@:3}"; } # I PATH [OPTION...]
says() { api "$1" "$2" >answer && jq -c . answer && jq -e "$3" answer; } # I PATH CONDITION
has_status() { says "$1" admin/zookeeper/status ".zkStatus.status == \"$2\""; }
is_overseer() { says "$1" 'admin/collections?action=OVERSEERSTATUS' ".leader | contains(\":898$1\")"; }
is_healthy() { says 2 'admin/collections?action=CLUSTERSTATUS' '.cluster.collections.books.health == "GREEN"'; }
add_document() { api 2 books/update -d "[{\"id\": \"$1\"}]"; }
documents() { api 2 'books/select?q=*:*&rows=100000' | jq -r '.response.docs[].id' | sort -n; }
add_field() { api 2 books/schema -d '{"add-field": {"name": "title", "type": "string"}}'; }

write_edition() { sed -i -E "s/(\"edition\">)[a-z]+/\1$1/" solr/books/solrconfig.xml; }
reloads_edition() {
    api 2 'admin/collections?action=RELOAD&name=books' &&
        says 2 'books/select?q=*:*&rows=0' ".responseHeader.params.edition == \"$1\""
}
deploy_with_cp() { cp solr/books/solrconfig.xml "$configset"; }
deploy_with_rsync() { rsync -c solr/books/solrconfig.xml "$configset"; }
deploy_with_apply() { (cd solr && eval "$(example zookeeper-systems.md 'pactctl apply' | sed s/^pactctl/ctl/)"); }
deploy_with_git() {
    git init -q solr/books && git -C solr/books add . && git -C solr/books --work-tree="$configset" checkout -qf -- .
}
is_protected() { # PATH
    ! run_java solr org.apache.zookeeper.ZooKeeperMain -server a get "$1" && has_logged solr-tools "Insufficient permission : $1"
}

prepare solr -DcreateZkChroot=true -DzkDigestUsername=solr -DzkDigestPassword=secret
start_served --zookeeper-words mntr,conf
start_mount "$mnt"
start_node 1 "$(manual_settings ZK_HOST | cut -d = -f 2)"
start_node 2 192.0.2.1:2181,192.0.2.2:2181,192.0.2.3:2181/solr
check "with the members' own names, the status is green" has_status 1 green
check "with other addresses, the status is yellow" has_status 2 yellow
check "the reason is the list of members" grep "connection string.*is different" answer
jar cMf books.zip -C solr/books . 2>jar.log
must "a configuration is uploaded" api 1 'admin/configs?action=UPLOAD&name=books' --data-binary @books.zip
must "a collection is created" \
    api 1 'admin/collections?action=CREATE&name=books&numShards=2&replicationFactor=2&collection.configName=books'

start_steps documents add_document
must "documents are added" work_goes_on documents
work_outlives_leaders documents
must "both nodes have both shards" eventually is_healthy
must "the first node is the overseer" is_overseer 1
crash node-1
leader_dies
must "it dies with the leader of the replicas: the other takes over" eventually is_overseer 2
must "documents are added" work_goes_on documents
check "the client ends" stop_work documents
check "the documents are committed" api 2 'books/update?commit=true' -d '[]'
check "all $(steps documents) documents are found" lists_all_steps documents documents

echo "# editing the configuration"
umask 022
acl=$(attribute acl "$configset/solrconfig.xml")
check "the configuration has Solr's ACL" grep -x 'digest:solr:[^,]*' <<<"$acl"
for tool in cp rsync apply; do
    write_edition $tool
    check "$tool changes the configuration" deploy_with_$tool
    check "Solr uses the new configuration" reloads_edition $tool
    check "the ACL has stayed" test "$(attribute acl "$configset/solrconfig.xml")" = "$acl"
done
write_edition git
check "git changes the configuration" deploy_with_git
check "the version differs, so Solr uses the new configuration" reloads_edition git
write_edition again
check "git changes the configuration again" deploy_with_git
check "the mount shows the change" grep '>again<' "$configset/solrconfig.xml"
check "the version is the same, so Solr keeps the old configuration" reloads_edition git
check "the ACL is gone" not attribute acl "$configset/solrconfig.xml"
check "a client without a password still cannot read the file" is_protected /solr/configs/books/solrconfig.xml
check "Solr cannot change the schema that git has written" not add_field
chmod o+w "$configset/managed-schema.xml"
check "after chmod o+w, it can" add_field
check "the mount shows the new field" eventually grep title "$configset/managed-schema.xml"
finish_systems
