#include "fs/pactctl/command_table.h"

#include "fs/pactctl/apply/apply.h"
#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/completion.h"
#include "fs/pactctl/setup/setup.h"
#include "fs/pactctl/switch/commands.h"

const struct command commands[] = {
    {"init", command_init, "", "[--no-start] ADDRESS",
     "Create a cluster: make its keys, start its first replica and mount /mnt/pact.\n"
     "ADDRESS is this host's, as HOST or HOST:PEERPORT:CLIENTPORT.\n"
     "--no-start  only write the files, and print the commands that start the programs",
     GROUP_HOSTS, "10.0.0.1"},
    {"invite", command_invite, "", "[--once] [--expires DURATION] [--replica | --grant NAME PATH r|rw]",
     "Print an invitation with which another host can mount the tree. Keep it secret.\n"
     "--once              admit only one host\n"
     "--expires DURATION  admit hosts only for this long, such as 1h\n"
     "--replica           also make the host a member\n"
     "--grant             let the host act as the principal NAME, with access to PATH only",
     GROUP_HOSTS, "--once --expires 1h"},
    {"invitations", command_invitations, "", "[withdraw ID]",
     "List the invitations that can still admit a host, or withdraw one.", GROUP_HOSTS, ""},
    {"join", command_join, "", "[--no-start] [--name NAME] [--address ADDRESS] [--replace ID] -",
     "Read an invitation from standard input, join its cluster and mount /mnt/pact.\n"
     "--no-start         only write the files, and print the commands that start the programs\n"
     "--name NAME        set the name under which the cluster knows this host\n"
     "--address ADDRESS  set the address of a new member; by default it is detected\n"
     "--replace ID       take the place of this dead member; old data of this host is set aside",
     GROUP_HOSTS, "- <invitation"},
    {"leave", command_leave, "", "[--delete-data] [--force]",
     "Take this host out of its cluster: remove its member, unmount, and revoke its key.\n"
     "--delete-data  also delete the data of its replica\n"
     "--force        leave even if the cluster does not answer, or cannot do without this member",
     GROUP_HOSTS, ""},
    {"keygen", command_keygen, "", "[--after FILE] DIR",
     "Create replica.key and mount.key in DIR. DIR is created if it is missing.\n"
     "--after FILE  create successors of the replica.key in FILE, which stays valid",
     GROUP_KEYS, "keys"},
    {"hosts", command_hosts, "", "", "List the hosts with their roles, access, addresses, versions and locks.",
     GROUP_HOSTS, ""},
    {"host", command_host, "n",
     "move ADDRESS | renumber OLD=NEW… | "
     "revoke (NAME | --self) | prune --unseen TIME [-n] | rekey [--name NAME] | retire-shared-key [--force | --old] "
     "[PRINCIPAL] | status | configure [-n] [--wait TIME] FILE | upgrade replica [--wait TIME] | upgrade mounts "
     "[--force] | restart-paths UNIT",
     "move               give this host's member a new address, and restart the replica\n"
     "renumber           replace the hosts OLD by NEW in this host's files, when all members move at once\n"
     "revoke             refuse a host's key, end its sessions and free its locks\n"
     "prune              revoke the hosts that have not used their key for TIME; with -n, only list them\n"
     "rekey              give this host a key of its own, or a new key for a new replica.key\n"
     "retire-shared-key  refuse the key that the hosts of a principal have shared (default: mount)\n"
     "status             show this host's role, and its stopped and outdated units\n"
     "configure          check the settings in FILE, and restart the replica with them; with -n, only check\n"
     "upgrade replica    restart an outdated replica when the other members are healthy\n"
     "upgrade mounts     reload the outdated mounts\n"
     "restart-paths      restart the .path units that watch the mount of UNIT, which runs this itself\n"
     "--force            retire the key even if a host still uses it; restart a mount that cannot reload\n"
     "--wait TIME        wait this long for healthy members (default: 2m)\n"
     "--old              keep the newest key of pactctl rekey, and retire only the older keys",
     GROUP_HOSTS, "prune --unseen 30d -n"},
    {"status", command_status, "", "", "Show the epoch, and the members with their roles and zxids.", GROUP_CLUSTER,
     ""},
    {"health", command_health, "", "[--strict]",
     "Exit with status 0 if a leader is known and answers, and with 1 otherwise.\n"
     "Say how many voters may still fail, and name each member that needs attention.\n"
     "--strict  also exit with status 1 if a member needs attention",
     GROUP_CLUSTER, ""},
    {"ls", command_ls, "R", "[-R] [PATH]",
     "List the children of a znode.\n"
     "-R  list the whole subtree",
     GROUP_READ, "-R /app"},
    {"stat", command_stat, "", "PATH", "Print a znode's metadata.", GROUP_READ, "/app/port"},
    {"get", command_get, "", "PATH", "Print a znode's data.", GROUP_READ, "/app/port"},
    {"set", command_set, "", "[--if-version N] PATH VALUE",
     "Replace a znode's data. If VALUE is -, read it from standard input.\n"
     "--if-version N  replace the data only if the znode has version N",
     GROUP_WRITE, "/app/port 8080"},
    {"edit", command_edit, "", "PATH",
     "Edit a znode's data in $VISUAL or $EDITOR.\n"
     "Nothing is written if another client has changed the znode in the meantime.",
     GROUP_WRITE, "/app/port"},
    {"create", command_create, "dsect:p", "[-p] [-d] [-s] [-e | -t TTL | -c] PATH [VALUE]",
     "Create a file that contains VALUE, or a directory if there is no VALUE.\n"
     "If VALUE is -, read it from standard input.\n"
     "-p      also create missing parent directories\n"
     "-d      create a directory that has VALUE as its data\n"
     "-s      append a sequence number to the name\n"
     "-e      create an ephemeral znode, which exists until pactctl is interrupted\n"
     "-t TTL  set a time to live, such as 30s\n"
     "-c      create a container",
     GROUP_WRITE, "-p /app/port 80"},
    {"mkdir", command_mkdir, "p", "[-p] PATH…",
     "Create directories.\n"
     "-p  also create missing parents; an existing directory is not an error",
     GROUP_WRITE, "-p /app/conf.d"},
    {"rm", command_rm, "r", "[-r | --if-version N] PATH",
     "Delete a znode.\n"
     "-r              delete the whole subtree\n"
     "--if-version N  delete the znode only if it has version N",
     GROUP_WRITE, "-r /app/conf.d"},
    {"txn", command_txn, "", "FILE",
     "Run the create, set, rm and check lines of FILE as one transaction.\n"
     "A check line is: check [--if-version N | --absent] PATH\n"
     "If FILE is -, read the lines from standard input.",
     GROUP_WRITE, "- <<<'set /app/port 81'"},
    {"apply", command_apply, "n",
     "[-n [--exit-code] [--show-private]] [--delete] [--exclude PATTERN]… [--if-plan ID] [--force] [--steps] DIRECTORY "
     "PATH",
     "Give PATH the content of a local directory, without .git, in one transaction.\n"
     "-n                 change nothing; show the plan, with a diff of each text\n"
     "--exit-code        with -n, exit with status 3 if anything differs\n"
     "--show-private     with -n, also show the content of files that others may not read\n"
     "--delete           also delete the znodes that DIRECTORY lacks\n"
     "--exclude PATTERN  neither copy nor delete the matching names\n"
     "--if-plan ID       go on only if the tree is as it was when -n printed ID\n"
     "--force            delete a znode even if it has a grant or a held lock\n"
     "--steps            use several transactions if one is too small",
     GROUP_TREES, "-n --delete --exclude README.md config /app"},
    {"revert", command_revert, "n", "[-n] [--force] [--steps] (--to WHEN | --from BACKUP | --undo CHANGE) PATH",
     "Give PATH its earlier content, in one transaction. Newer znodes are deleted.\n"
     "--to WHEN      the state after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
     "--from BACKUP  the state in a backup\n"
     "--undo CHANGE  invert only one apply or revert, which has printed CHANGE\n"
     "The other options are as for apply.",
     GROUP_TREES, "-n --to -10m /app"},
    {"export", command_export, "", "[--at WHEN | --from BACKUP] [PATH] FILE",
     "Write a directory and everything below it to a tar archive.\n"
     "If FILE is -, write to standard output.\n"
     "--at WHEN      export the state after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
     "--from BACKUP  read the directory from a backup instead of from the replicas",
     GROUP_TREES, "/app app.tar"},
    {"import", command_import, "fnl:a:", "[-f] [--delete] [-n] [-l DIR] [-a FILE] SOURCE [PATH]",
     "Copy znodes from SOURCE. SOURCE is a tar archive (- for standard input), the\n"
     "dataDir of a stopped ZooKeeper, or HOST:PORT[/CHROOT] of a running one.\n"
     "-f        replace existing znodes\n"
     "--delete  also delete the znodes below PATH that the ZooKeeper lacks\n"
     "-n        change nothing; report what SOURCE contains, and all that would not work\n"
     "-l DIR    read ZooKeeper's transaction logs from DIR, its dataLogDir\n"
     "-a FILE   authenticate to ZooKeeper with the first line of FILE",
     GROUP_TREES, "app.tar /copy"},
    {"backup", command_backup, "", "[--check | --stale] FILE | --retain COUNT [--metrics FILE] DIR",
     "Write the whole state to FILE, for use with restore or pactd --restore.\n"
     "If FILE is -, write to standard output.\n"
     "--check         only read and verify FILE\n"
     "--stale         if no majority is left, back up a surviving replica\n"
     "--retain COUNT  add a verified backup to DIR, and keep only the newest COUNT\n"
     "--metrics FILE  write the time of the last success to FILE, for Prometheus",
     GROUP_TREES, "--retain 14 backups"},
    {"restore", command_restore, "", "[--force | --again] FILE",
     "Restart this host's replica from a backup. Run the command on each member.\n"
     "If FILE is -, read the backup from standard input.\n"
     "--force  replace a cluster that still has its data; all writes since the backup are given up\n"
     "--again  do so even if that cluster was restored from the same backup",
     GROUP_TREES, "pact.backup"},
    {"from-zookeeper", command_from_zookeeper, "nf", "[-n] [-f] [--accept NAME] [--anew] [--unit UNIT] ZOO.CFG [DATA]",
     "Switch this host from ZooKeeper to pactd, with all znodes and sessions.\n"
     "Run the command on each member. DATA is the replica's data directory.\n"
     "-n             change nothing; list the obstacles and pactd's settings, while ZooKeeper runs\n"
     "-f             go on in spite of all refusals that name this option\n"
     "--accept NAME  go on in spite of the refusal with this name; commas separate names\n"
     "--anew         convert even if ZooKeeper has not served here since to-zookeeper\n"
     "--unit UNIT    stop and disable this systemd unit of ZooKeeper",
     GROUP_ZOOKEEPER, "-n /etc/zookeeper/conf/zoo.cfg"},
    {"to-zookeeper", command_to_zookeeper, "nf", "[-n] [-f] [--accept NAME] [--unit UNIT] ZOO.CFG [DATA]",
     "Switch this host back to ZooKeeper, or abort from-zookeeper.\n"
     "Run the command on each member. DATA is the replica's data directory.\n"
     "-n             change nothing; list the obstacles and losses, while pactd runs\n"
     "-f             go on in spite of all refusals that name this option\n"
     "--accept NAME  go on in spite of the refusal with this name\n"
     "--unit UNIT    enable and start this systemd unit of ZooKeeper",
     GROUP_ZOOKEEPER, "-n /etc/zookeeper/conf/zoo.cfg"},
    {"watch", command_watch, "r", "[-r] [--settle MIN[:MAX]] [PATH] [-- COMMAND…]",
     "Print a line, or run COMMAND, for each change to PATH or its children.\n"
     "With COMMAND, follow PATH through symlinks and replaced files. Stop when PATH is gone.\n"
     "-r                  watch the whole subtree\n"
     "--settle MIN[:MAX]  run COMMAND after MIN without a change, but at the latest after MAX;\n"
     "                    repeat a failed run, and wait for a deleted PATH",
     GROUP_READ, "--settle 1s /app -- systemctl reload app"},
    {"log", command_log, "r", "[-r] [--since WHEN] [--follow] [PATH]",
     "List who changed PATH or its children, with the newest change last.\n"
     "Without PATH, list all changes, including those of grants and members.\n"
     "-r            list the changes of the whole subtree\n"
     "--since WHEN  begin after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
     "--follow      wait for further changes",
     GROUP_READ, "-r --since -10m /app"},
    {"sync", command_sync, "", "", "Wait until every transaction committed before the call is visible.", GROUP_READ,
     ""},
    {"sessions", command_sessions, "", "[end ID]",
     "List the sessions of connected clients.\n"
     "end ID  end a session with its locks and ephemerals, and wait until they are free",
     GROUP_LOCKS, "end 1f"},
    {"locks", command_locks, "", "", "List the holders of locks, and the processes that wait for locks.", GROUP_LOCKS,
     ""},
    {"lock", command_lock, "sxnw:E:t:om", "[-s] [-n | -w SECONDS] [-E STATUS] [-t TIME] [-o] [-m] PATH COMMAND…",
     "Run COMMAND while holding a lock. flock takes the same lock on a mount.\n"
     "-s          take a shared lock\n"
     "-n          give up at once if the lock is not available\n"
     "-w SECONDS  give up after waiting for SECONDS\n"
     "-E STATUS   set the exit status for giving up (default: 1)\n"
     "-t TIME     set the timeout of the session (1s to 300s; default 10s)\n"
     "-o          leave the processes running that outlive COMMAND\n"
     "-m          do not wait until this host's mounts are up to date",
     GROUP_LOCKS, "-n /locks/report report.sh"},
    {"elect", command_elect, "d:t:om", "[-d DATA] [-t TIME] [-o] [-m] PATH COMMAND…",
     "Wait to become the leader of an election, and then run COMMAND.\n"
     "Each candidate has an entry in the directory PATH. The first entry leads.\n"
     "-d DATA  store DATA in this candidate's entry\n"
     "-t, -o and -m are as for lock.",
     GROUP_LOCKS, "/leader report.sh"},
    {"hold", command_hold, "o", "[-o] PATH COMMAND…",
     "Run COMMAND, and end it if PATH or the session of its mount is lost.\n"
     "PATH is a local path in a mount: a node with {owner}, or a locked file.\n"
     "-o  leave the processes running that outlive COMMAND",
     GROUP_LOCKS, "/mnt/pact/workers/me report.sh"},
    {"grant", command_grant, "", "[--as UID:GID] [--key-out FILE] NAME PATH r|rw",
     "Give the principal NAME read (r) or read and write (rw) access to a subtree.\n"
     "--key-out FILE  write the key of a new principal to FILE\n"
     "--as UID:GID    make all requests of the principal act as this user",
     GROUP_KEYS, "--key-out web.key web /app r"},
    {"revoke", command_revoke, "", "NAME [PATH]",
     "Revoke a principal's access to PATH.\n"
     "Without PATH, revoke all access and disconnect the principal.",
     GROUP_KEYS, "web /app"},
    {"rekey", command_rekey, "", "(--key-out FILE | --end-old) NAME",
     "Replace a principal's key, in two steps.\n"
     "--key-out FILE  create a new key; the old key stays valid\n"
     "--end-old       revoke the old key, once all hosts have the new key",
     GROUP_KEYS, "--key-out new.key web"},
    {"whoami", command_whoami, "", "[PATH]", "Show whose key is in use, and what the key may do at PATH.", GROUP_KEYS,
     "/app"},
    {"principals", command_principals, "", "", "List the principals and their permissions.", GROUP_KEYS, ""},
    {"member", command_member, "",
     "add ID=HOST:PEERPORT:CLIENTPORT [--observer] | remove ID | replace ID=… | set ID=…,…",
     "Change the members of a running ensemble. Wait until a new member has caught up.\n"
     "set         add and remove voters until they are those of the list; wait for no new member\n"
     "--observer  add a member that never votes",
     GROUP_CLUSTER, "add 4=10.0.0.4:7281:7181"},
    {"limits", command_limits, "", "[tree=SIZE|default] [file=SIZE|default]",
     "Show the memory limit of the whole tree with the amount in use, and the limit of a file.\n"
     "With an argument such as tree=512M or file=1M, set that limit.",
     GROUP_CLUSTER, "file=1M"},
    {"quota", command_quota, "", "PATH [bytes=SIZE nodes=COUNT]",
     "Show the quota of a directory with the amounts in use, or set the quota. 0 means no limit.", GROUP_CLUSTER,
     "/app bytes=10M nodes=1000"},
    {"digest", command_digest, "", "", "Print a hash of the whole state, and the zxid of that state.", GROUP_CLUSTER,
     ""},
    {"completion", command_completion, "", "bash|zsh", "Print a shell script that completes commands and paths.",
     GROUP_SHELL, "bash"},
    {0},
};

void list_commands(const char *argument, char *to, size_t cap)
{
    size_t len = 0;
    *to = '\0';
    for (size_t i = 0; commands[i].name != NULL && len < cap; i++)
        if (strstr(commands[i].arguments, argument) != NULL)
            len += (size_t)snprintf(to + len, cap - len, " %s", commands[i].name);
}
