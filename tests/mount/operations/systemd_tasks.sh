#!/bin/bash
# The scripts of docs/configuration.md run as printed, with Debian's nginx, HAProxy, Redis and dnsmasq under real systemd. They meet
# bad values, a killed leader of the replicas, a dead host, an outage that outlasts the sessions, and a reboot during an outage.
#
#   hosts 1 to 3  replicas; nginx with a shared file, for which nginx waits; backends of HAProxy
#   host 1        config-reload and service-discovery for nginx; a client of Redis by /etc/hosts
#   hosts 2, 3    candidates for Redis
#   host 3        the template with keys; a client of Redis by DNS
#   host 4        HAProxy and dnsmasq
# Label: soak
# shellcheck disable=SC2016 # The hosts' shells expand what they are given.
. "$(dirname "$0")/../support/lib.sh"
# shellcheck source=tests/mount/operations/nspawn.common
. "$(dirname "$0")/nspawn.common"
packages=([1]='nginx redis-tools' 'nginx redis-server' 'nginx redis-server' 'haproxy dnsmasq')
version=0

stage() { echo "# $SECONDS s: $1"; }
text() { example configuration.md "$1"; }
quoted() { grep -oP "$1 \x60\K[^\x60]+" "$(dirname "$0")/../../../docs/configuration.md"; } # WORDS-BEFORE
add_task() { # H NAME, with the script on standard input
    sed "s/10\.0\.0\.7/10.0.0.$1/g" | put "$1" "/etc/tasks/$2"
    on "$1" systemctl --quiet enable --now "task@$2" || fail "host $1 does not start the task $2"
}
write() { eventually on 1 sh -c 'printf "%s\n" "$1" >"$0" && sync "$0"' "/mnt/pact/$1" "$2"; } # PATH VALUE
has_logged() { journal "$1" --unit "task@$2" | grep -E "$3"; }                                 # H NAME REGEX
inode_of() { stat -c %i "$(disk "$1")$2"; }

get() { on 4 curl -fsm 5 "10.0.0.$1"; } # H:PORT
serves() { [[ $(get "$1") == "$2" ]]; }
all_serve() { serves 1:8080 "$1" && serves 2:8080 "$1" && serves 3:8080 "$1"; }
answerers() { get "$1/?[1-9]" | sort -u | xargs; }
balances_over() { [[ $(answerers 4:80) == "$*" ]]; }
nginx_balances_over() { [[ $(answerers 1:8081) == "$*" ]]; }
publish_site() { write nginx/site.conf "server { listen 8080; return 200 v$version; }"; }
proxy_works() { serves "3:$((8100 + version))" host2; }

redis() { on "$1" env REDISCLI_AUTH=secret timeout 5 redis-cli -h "$2" config get bind | sed -n 's/^10\.0\.0\.//p'; } # CLIENT SERVER
elected() { on 1 sh -c 'cd /mnt/pact/db && ls | head -n 1 | xargs -r cat' | sed 's/.*\.//'; }
has_candidates() { [[ $(on 1 ls /mnt/pact/db | wc -l) == "$1" ]]; }
name_leads_to() { [[ $(redis 1 primary.db) == "$1" && $(redis 3 primary.db) == "$1" ]]; }
name_follows() { has_candidates 2 && name_leads_to "$(elected)"; }
reaches_by_hosts_file() { [[ $(redis 1 primary.db) == "$1" ]]; }
has_own_hosts_file() { on 1 cat /etc/hosts | diff "$WORK/hosts" -; }
no_redis_answers() { [[ ! $(redis 1 10.0.0.2) && ! $(redis 1 10.0.0.3) ]]; }

tasks_follow() { # WHEN
    local old
    version=$((version + 1))
    publish_site
    write proxy/port $((8100 + version))
    write sites/site.conf "server { listen 8082; return 200 v$version; }"
    check "$1, each nginx serves a new file" eventually all_serve "v$version"
    check "$1, the template has a new key" eventually proxy_works
    check "$1, config-reload loads a new file" eventually serves 1:8082 "v$version"
    check "$1, HAProxy has all servers" eventually balances_over host1 host2 host3
    check "$1, service-discovery has all servers" eventually nginx_balances_over host1 host2 host3
    on 3 systemctl stop task@register
    check "$1, HAProxy drops a server" eventually balances_over host1 host2
    on 3 systemctl start task@register
    check "$1, HAProxy adds that server again" eventually balances_over host1 host2 host3
    check "$1, the name leads to the elected Redis" eventually name_follows
    old=$(elected)
    on "$old" systemctl restart task@db
    check "$1, the name moves to the other Redis" eventually name_leads_to $((5 - old))
}

kill_leader() {
    local leader
    eventually have_votes 1 2 3
    leader=$(on 1 pactctl --json status | grep -oP '"role":"leader","address":"10.0.0.\K.')
    check "the leader of the replicas is killed" on "$leader" systemctl kill --signal KILL pactd
}

has_expired() { on "$1" grep -qx 'state expired' /mnt/pact/.pact/session; }
is_registered() { on 4 test -s "/mnt/pact/backends/$1"; }

# The packages are only downloaded, because the hosts of other tests share the image, and would run the services.

prepare_hosts
with_image_lock apt_in_image install --download-only nginx haproxy redis-server dnsmasq curl ||
    skip "the packages of the hosts cannot be downloaded: $(tail -n 1 "$WORK/said")"
printf '127.0.0.1 localhost\n10.0.0.9 primary.db.example.org\n' >"$WORK/hosts"
for h in 1 2 3 4; do
    new_host $h
    head -c -1 "$WORK/hosts" | put $h /etc/hosts # An editor may have left the last line without its end.
    text /etc/tasks/ | put $h /etc/systemd/system/task@.service
    boot $h
    ON_SECONDS=600 on $h sh -c "dpkg -i /root/pactfs.deb &&
        DEBIAN_FRONTEND=noninteractive apt-get install -y --no-download --no-install-recommends curl ${packages[h]}" >"$WORK/said" 2>&1 ||
        fail "host $h does not install its packages: $(tail -n 3 "$WORK/said")"
done
check "the hosts form a cluster" found_cluster || finish
check "host 4 joins" on 4 pactctl join - < <(ssh a pactctl invite --once) || finish
on 1 mkdir /mnt/pact/{nginx,backends,db,proxy,sites}

stage "nginx waits for its first file"
echo 'upstream web { include backends; } server { listen 8081; location / { proxy_pass http://web; } } include /mnt/pact/sites/*.conf;' \
    >"$WORK/own.conf"
write nginx/site.conf 'server { listen 8080; retrun 200 bad; }'
for h in 1 2 3; do
    echo "host$h" | put $h /var/www/html/index.html
    text ExecCondition= | put $h /etc/systemd/system/nginx.service.d/override.conf
    on $h sh -c 'systemctl daemon-reload && systemctl stop nginx && systemctl --no-block start nginx'
    add_task $h nginx < <(text --rollout)
done
for h in 1 2 3; do
    check "host $h refuses a broken first file" eventually has_logged $h nginx 'unknown directive "retrun"'
    check "nginx waits on host $h" unit_is $h nginx activating
    check "host $h does not serve meanwhile" not get $h:80
done
kill_leader
publish_site
check "each nginx starts with the mended file" eventually all_serve v0

stage "the other tasks start"
{ cat "$(disk 4)/etc/haproxy/haproxy.cfg" && printf 'frontend front\n  bind :80\n  default_backend web\nbackend web\n'; } |
    put 4 /etc/haproxy/base.cfg
echo 'nameserver 10.0.0.4' | put 3 /etc/resolv.conf
for h in 1 2 3; do add_task $h register < <(text service-registry); done
for h in 2 3; do
    on $h sh -c "$(quoted 'On each candidate, run')" 2>/dev/null || fail "host $h does not stop its own Redis"
    printf 'bind 10.0.0.%s\nrequirepass secret\n' $h >>"$(disk $h)/etc/redis/redis.conf"
    add_task $h db < <(text 'pactctl elect')
done
add_task 4 haproxy < <(text base.cfg)
add_task 1 hosts < <(text /etc/hosts)
quoted 'dnsmasq.conf., add the line' >>"$(disk 4)/etc/dnsmasq.conf"
echo server=10.0.0.99 >>"$(disk 4)/etc/dnsmasq.conf" # This name server never answers.
on 4 systemctl restart dnsmasq
add_task 4 hosts < <(text /etc/hosts | sed "s/pactfs-config-render/& $(quoted 'dnsmasq, and add the option' | sed 's/&/\\&/g')/")
write proxy/target 10.0.0.2:80
add_task 3 proxy < <(text proxy.conf)
add_task 1 discovery < <(example recipes.md service-discovery)
eventually on 1 test -s /etc/nginx/backends
put 1 /etc/nginx/conf.d/own.conf <"$WORK/own.conf"
add_task 1 sites < <(text config-reload)
tasks_follow "at first"
check "a lookup does not wait for another name server" on 3 timeout 4 getent ahosts primary.db

stage "a file without its last newline"
eventually on 1 sh -c 'printf "# a comment" >/mnt/pact/nginx/first.conf'
write nginx/other.conf 'server { listen 8083; return 200 other; }'
for h in 1 2 3; do check "host $h serves the file behind it" eventually serves $h:8083 other; done

stage "bad values"
write nginx/site.conf 'server { listen 8080; rteurn 200 bad; }'
for h in 1 2 3; do
    check "host $h refuses a broken file" eventually has_logged $h nginx 'unknown directive "rteurn"'
    check "nginx can still restart on host $h" on $h systemctl restart nginx
done
check "each nginx serves the last good file" all_serve "v$version"
publish_site

write sites/site.conf 'server { listen 8082; retunr 200 bad; }'
check "config-reload reports a broken file" eventually has_logged 1 sites 'unknown directive "retunr"'
check "nginx keeps its configuration" serves 1:8082 "v$version"
on 1 rm /mnt/pact/sites/site.conf

eventually balances_over host1 host2 host3
write backends/typo '10.0.0.3;80'
check "HAProxy's check refuses a bad address" eventually has_logged 4 haproxy 'server web/typo'
check "service-discovery leaves that address out" eventually has_logged 1 discovery 'typo is left out'
check "HAProxy can still restart" on 4 systemctl restart haproxy
check "HAProxy keeps its servers" eventually balances_over host1 host2 host3
on 1 rm /mnt/pact/backends/typo
on 2 systemctl stop nginx
check "a server whose check fails leaves the backend" eventually not grep host2 "$(disk 4)/etc/haproxy/haproxy.cfg"
on 2 systemctl start nginx
eventually balances_over host1 host2 host3

for h in 2 3; do on $h systemctl stop task@db; done
on 1 systemd-run --quiet --unit impostor pactctl elect -d '10.0.0.9 localhost' /db sleep infinity
eventually has_candidates 1
check "a leader with a bad address adds nothing to /etc/hosts, whose other lines stay" eventually has_own_hosts_file
for h in 2 3; do on $h systemctl start task@db; done
eventually has_candidates 3
check "the name does not lead to a candidate that waits" has_own_hosts_file
on 1 systemctl stop impostor

before=$(inode_of 3 /etc/nginx/conf.d/proxy.conf)
on 1 mv /mnt/pact/proxy/{target,tagret}
check "the log names a missing key" eventually has_logged 3 proxy 'target: parameter not set or null'
check "the file with keys stays" test "$(inode_of 3 /etc/nginx/conf.d/proxy.conf)" = "$before"
write proxy/target ''
write proxy/port 99999
write proxy/target 10.0.0.2:80
check "the check refuses a wrong key" eventually has_logged 3 proxy 'invalid port'
check "neither an empty nor a wrong key has changed the file" test "$(inode_of 3 /etc/nginx/conf.d/proxy.conf)" = "$before"
check "the proxy still works" proxy_works
tasks_follow "after the bad values"

stage "a killed leader"
kill_leader
tasks_follow "after a killed leader"

stage "the elected host dies"
eventually name_follows
dead=$(elected) && other=$((5 - dead)) && began=$SECONDS
cut_power "$dead"
check "the name moves to the other candidate" eventually reaches_by_hosts_file "$other"
echo "# the name has moved after $((SECONDS - began)) s"
check "HAProxy's file loses the dead host" eventually not grep "host$dead" "$(disk 4)/etc/haproxy/haproxy.cfg"
boot "$dead"
tasks_follow "after that host's return"

stage "an outage outlasts the sessions"
eventually name_follows
on 4 systemd-run --quiet --unit load sh -c 'while :; do curl -sm 5 -o /dev/null -w "%{http_code}\n" 10.0.0.4; sleep 0.1; done >/root/codes'
before=$(inode_of 4 /etc/haproxy/haproxy.cfg)
for h in 1 2 3; do on $h systemctl stop pactd; done
for h in 1 2 3 4; do eventually has_expired $h; done
check "each nginx serves during the outage" all_serve "v$version"
check "the proxy works during the outage" proxy_works
check "the outage stops the elected Redis" eventually no_redis_answers
check "the name stays" on 1 getent hosts primary.db
on 3 systemctl stop task@register # This server returns after the others.
for h in 1 2 3; do on $h systemctl --no-block start pactd; done
check "the balancer waits for missing servers" eventually has_logged 4 haproxy 'lacks ephemeral entries'
eventually not is_registered host3
on 3 systemctl start task@register
for h in 1 2 3; do eventually is_registered host$h; done
timed check "HAProxy's file has not changed" test "$(inode_of 4 /etc/haproxy/haproxy.cfg)" = "$before"
on 4 systemctl stop load
check "HAProxy has answered all $(wc -l <"$(disk 4)/root/codes") requests" test "$(sort -u "$(disk 4)/root/codes")" = 200
tasks_follow "after the outage"

stage "a reboot during an outage"
for h in 1 2 3; do on $h sh -c 'systemctl --quiet disable pactd && systemctl stop pactd'; done
for h in 1 2 3 4; do on $h systemctl poweroff --no-block; done
for h in 1 2 3 4; do await_shutdown $h; done
rm "$(disk 1)/etc/nginx/conf.d/shared.conf"
for h in 1 2 3 4; do boot $h; done
for h in 2 3; do check "nginx starts with its last file on host $h" eventually serves $h:8080 "v$version"; done
check "the proxy starts with its last keys" proxy_works
check "HAProxy starts with its last servers" eventually balances_over host2 host3
check "nginx waits on a host that lacks the file" eventually unit_is 1 nginx activating
check "the name still resolves" on 1 getent hosts primary.db
check "no Redis runs without an election" no_redis_answers
for h in 1 2 3; do on $h systemctl --quiet --no-block enable --now pactd; done
check "the waiting nginx starts when the replicas are back" eventually serves 1:8080 "v$version"
tasks_follow "after the reboot"
stage "the end"
finish
