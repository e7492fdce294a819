#include "fs/pactctl/command_table.h"

#include "fs/pactctl/apply/apply.h"
#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/completion.h"
#include "fs/pactctl/setup/setup.h"
#include "fs/pactctl/switch/commands.h"

static const struct command_help host_verbs[] = {
    {"status", "", "Show this host's role, and its stopped and outdated units.", "", ""},
    {"configure", "[-n] [--wait TIME] FILE", "Check the settings in FILE, and restart the replica with them.",
     "-n           only check\n"
     "--wait TIME  wait this long for healthy members (default: 2m)",
     "-n settings.conf"},
    {"upgrade", "replica [--wait TIME] | mounts [--force]",
     "Make this host's outdated units run the installed programs.",
     "upgrade replica  restart the replica when the other members are healthy\n"
     "upgrade mounts   reload the mounts\n"
     "--wait TIME      wait this long for healthy members (default: 2m)\n"
     "--force          restart a mount that cannot reload",
     "replica"},
    {"move", "ADDRESS", "Give this host's member a new address, and restart the replica.",
     "ADDRESS is HOST, or HOST:PEERPORT:CLIENTPORT.", "10.0.0.13"},
    {"renumber", "OLD=NEW…", "Replace the hosts OLD by NEW in this host's files.",
     "Run the command on every host when all members move at once.", "10.0.0.1=10.0.0.21 10.0.0.2=10.0.0.22"},
    {"revoke", "NAME | --self", "Refuse a host's key, end its sessions and free its locks.", "--self  revoke this host",
     "laptop"},
    {"prune", "--unseen TIME [-n]", "Revoke the hosts that have not used their key for TIME.",
     "-n  only list those hosts", "--unseen 30d -n"},
    {"rekey", "[--name NAME]", "Give this host a key of its own, or a new key for a new replica.key.",
     "--name NAME  set the name under which the cluster knows this host", ""},
    {"retire-shared-key", "[--force | --old] [PRINCIPAL]", "Refuse the key that the hosts of a principal have shared.",
     "The default PRINCIPAL is mount.\n"
     "--force  retire the key even if a host still uses it\n"
     "--old    keep the newest key of pactctl rekey, and retire only the older keys",
     ""},
    {"restart-paths", "UNIT", "Restart the .path units that watch the mount of UNIT.",
     "A mount's unit runs this command itself.", "pactfs@mnt-pact.service"},
    {0},
};

static const struct command_help member_verbs[] = {
    {"add", "ID=HOST:PEERPORT:CLIENTPORT [--observer]", "Add a member, and wait until it has caught up.",
     "--observer  add a member that never votes", "4=10.0.0.4:7281:7181"},
    {"remove", "ID", "Remove a member.", "", "4"},
    {"replace", "ID=HOST:PEERPORT:CLIENTPORT", "Give a member's id to a new replica, and wait until it has caught up.",
     "", "3=10.0.0.9:7281:7181"},
    {"set", "ID=HOST:PEERPORT:CLIENTPORT[,…]", "Add and remove voters until they are those of the list.",
     "The command does not wait for a new member.", "1=a:7281:7181,2=b:7281:7181,3=c:7281:7181"},
    {0},
};

const struct command commands[] = {
    {command_init,
     "",
     GROUP_HOSTS,
     NULL,
     {"init", "[--no-start] ADDRESS", "Create a cluster, with this host as its first member.",
      "Makes the keys, starts the first replica and mounts /mnt/pact.\n"
      "ADDRESS is this host's, as HOST or HOST:PEERPORT:CLIENTPORT.\n"
      "--no-start  only write the files, and print the commands that start the programs",
      "10.0.0.1"}},
    {command_invite,
     "",
     GROUP_HOSTS,
     NULL,
     {"invite", "[--once] [--expires DURATION] [--replica | --grant NAME PATH r|rw]",
      "Print an invitation for another host.",
      "Keep the invitation secret.\n"
      "--once              admit only one host\n"
      "--expires DURATION  admit hosts only for this long, such as 1h\n"
      "--replica           also make the host a member\n"
      "--grant             let the host act as the principal NAME, with access to PATH only",
      "--once --expires 1h"}},
    {command_invitations,
     "",
     GROUP_HOSTS,
     NULL,
     {"invitations", "[withdraw ID]", "List the open invitations, or withdraw one.", "", ""}},
    {command_join,
     "",
     GROUP_HOSTS,
     NULL,
     {"join", "[--no-start] [--name NAME] [--address ADDRESS] [--replace ID] -", "Join a cluster, and mount /mnt/pact.",
      "The invitation comes from standard input, because others can see arguments.\n"
      "--no-start         only write the files, and print the commands that start the programs\n"
      "--name NAME        set the name under which the cluster knows this host\n"
      "--address ADDRESS  set the address of a new member; by default it is detected\n"
      "--replace ID       take the place of this dead member; old data of this host is set aside",
      "- <invitation"}},
    {command_leave,
     "",
     GROUP_HOSTS,
     NULL,
     {"leave", "[--delete-data] [--force]", "Take this host out of its cluster.",
      "Removes the host's member, unmounts, and revokes the host's key.\n"
      "--delete-data  also delete the data of its replica\n"
      "--force        leave even if the cluster does not answer, or cannot do without this member",
      ""}},
    {command_keygen,
     "",
     GROUP_KEYS,
     NULL,
     {"keygen", "[--after FILE] DIR", "Create the keys of a cluster that is set up by hand.",
      "Writes replica.key and mount.key to DIR, which is created if it is missing.\n"
      "--after FILE  create successors of the replica.key in FILE, which stays valid",
      "keys"}},
    {command_hosts,
     "",
     GROUP_HOSTS,
     NULL,
     {"hosts", "", "List the hosts with their roles, access, versions and locks.", "", ""}},
    {command_host,
     "n",
     GROUP_HOSTS,
     host_verbs,
     {"host", "VERB …", "Show, configure, upgrade or move this host, or revoke a host.", "", "status"}},
    {command_status,
     "",
     GROUP_CLUSTER,
     NULL,
     {"status", "", "Show the leader, and the members with their roles and zxids.", "", ""}},
    {command_health,
     "",
     GROUP_CLUSTER,
     NULL,
     {"health", "[--strict] [--without ID]", "Check that the ensemble has a working leader.",
      "Exits with status 0 if a leader is known and answers, and with 1 otherwise.\n"
      "Says how many voters may still fail, and names each member that needs attention.\n"
      "--strict      also exit with status 1 if a member needs attention\n"
      "--without ID  also exit with status 1 if that replica cannot be spared",
      ""}},
    {command_ls,
     "R",
     GROUP_READ,
     NULL,
     {"ls", "[-R] [PATH]", "List the children of a znode.", "-R  list the whole subtree", "-R /app"}},
    {command_stat, "", GROUP_READ, NULL, {"stat", "PATH", "Print a znode's metadata.", "", "/app/port"}},
    {command_get, "", GROUP_READ, NULL, {"get", "PATH", "Print a znode's data.", "", "/app/port"}},
    {command_set,
     "",
     GROUP_WRITE,
     NULL,
     {"set", "[--if-version N] PATH VALUE", "Replace a znode's data.",
      "If VALUE is -, read it from standard input.\n"
      "--if-version N  replace the data only if the znode has version N",
      "/app/port 8080"}},
    {command_edit,
     "",
     GROUP_WRITE,
     NULL,
     {"edit", "PATH", "Edit a znode's data in $VISUAL or $EDITOR.",
      "Nothing is written if another client has changed the znode in the meantime.", "/app/port"}},
    {command_create,
     "dsect:p",
     GROUP_WRITE,
     NULL,
     {"create", "[-p] [-d] [-s] [-e | -t TTL | -c] PATH [VALUE]", "Create a file or a directory.",
      "Creates a file that contains VALUE, or a directory if there is no VALUE.\n"
      "If VALUE is -, read it from standard input.\n"
      "-p      also create missing parent directories\n"
      "-d      create a directory that has VALUE as its data\n"
      "-s      append a sequence number to the name\n"
      "-e      create an ephemeral znode, which exists until pactctl is interrupted\n"
      "-t TTL  set a time to live, such as 30s\n"
      "-c      create a container",
      "-p /app/port 80"}},
    {command_mkdir,
     "p",
     GROUP_WRITE,
     NULL,
     {"mkdir", "[-p] PATH…", "Create directories.",
      "-p  also create missing parents; an existing directory is not an error", "-p /app/conf.d"}},
    {command_rm,
     "r",
     GROUP_WRITE,
     NULL,
     {"rm", "[-r | --if-version N] PATH", "Delete a znode.",
      "-r              delete the whole subtree\n"
      "--if-version N  delete the znode only if it has version N",
      "-r /app/conf.d"}},
    {command_txn,
     "",
     GROUP_WRITE,
     NULL,
     {"txn", "FILE", "Run several changes as one transaction.",
      "FILE has lines that begin with create, set, rm or check.\n"
      "A check line is: check [--if-version N | --absent] PATH\n"
      "If FILE is -, read the lines from standard input.",
      "- <<<'set /app/port 81'"}},
    {command_apply,
     "n",
     GROUP_TREES,
     NULL,
     {"apply",
      "[-n [--exit-code] [--show-private]] [--delete] [--exclude PATTERN]… [--if-plan ID] [--force] [--steps] "
      "DIRECTORY PATH",
      "Copy a local directory into the tree, in one transaction.",
      "Gives PATH the content of DIRECTORY, without .git.\n"
      "-n                 change nothing; show the plan, with a diff of each text\n"
      "--exit-code        with -n, exit with status 3 if anything differs\n"
      "--show-private     with -n, also show the content of files that others may not read\n"
      "--delete           also delete the znodes that DIRECTORY lacks\n"
      "--exclude PATTERN  neither copy nor delete the matching names\n"
      "--if-plan ID       go on only if the tree is as it was when -n printed ID\n"
      "--force            delete a znode even if it has a grant or a held lock\n"
      "--steps            use several transactions if one is too small",
      "-n --delete --exclude README.md config /app"}},
    {command_revert,
     "n",
     GROUP_TREES,
     NULL,
     {"revert", "[-n] [--force] [--steps] --before ZXID | --to WHEN | --from BACKUP | --undo CHANGE PATH",
      "Give a subtree its earlier content, in one transaction.",
      "Newer znodes are deleted.\n"
      "--before ZXID  the state before a change that log has printed\n"
      "--to WHEN      the state after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
      "--from BACKUP  the state in a backup\n"
      "--undo CHANGE  invert only one change: a zxid from log, or what apply or revert has printed\n"
      "The other options are as for apply.",
      "-n --before 0x100000005 /app"}},
    {command_export,
     "",
     GROUP_TREES,
     NULL,
     {"export", "[--at WHEN | --from BACKUP] [PATH] FILE", "Write a subtree to a tar archive.",
      "If FILE is -, write to standard output.\n"
      "--at WHEN      export the state after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
      "--from BACKUP  read the directory from a backup instead of from the replicas",
      "/app app.tar"}},
    {command_import,
     "fnl:a:",
     GROUP_TREES,
     NULL,
     {"import", "[-f] [--delete] [-n] [-l DIR] [-a FILE] SOURCE [PATH]",
      "Copy znodes from a tar archive or from ZooKeeper.",
      "SOURCE is a tar archive (- for standard input), the dataDir of a stopped ZooKeeper, or HOST:PORT[/CHROOT] of a "
      "running one.\n"
      "-f        replace existing znodes\n"
      "--delete  also delete the znodes below PATH that the ZooKeeper lacks\n"
      "-n        change nothing; report what SOURCE contains, and all that would not work\n"
      "-l DIR    read ZooKeeper's transaction logs from DIR, its dataLogDir\n"
      "-a FILE   authenticate to ZooKeeper with the first line of FILE",
      "app.tar /copy"}},
    {command_backup,
     "",
     GROUP_TREES,
     NULL,
     {"backup",
      "[--check | --stale | --data DIR [--before ZXID]] FILE | (--latest | --retain COUNT [--metrics FILE]) DIR",
      "Write the whole state to a file, for a restore.",
      "If FILE is -, write to standard output.\n"
      "--check         only read and verify FILE\n"
      "--stale         if no majority is left, back up a surviving replica\n"
      "--data DIR      if no replica can start, back up a stopped replica's directory\n"
      "--before ZXID   leave out that entry and all later ones\n"
      "--latest        verify the backup in DIR that was taken last, and print its path\n"
      "--retain COUNT  add a verified backup to DIR, and keep only the newest COUNT\n"
      "--metrics FILE  write the outcome to FILE, for Prometheus",
      "--retain 14 backups"}},
    {command_restore,
     "",
     GROUP_TREES,
     NULL,
     {"restore", "[--force | --again] FILE", "Restart this host's replica from a backup.",
      "Run the command on each member.\n"
      "If FILE is -, read the backup from standard input.\n"
      "--force  replace a cluster that still has its data; all writes since the backup are given up\n"
      "--again  do so even if that cluster was restored from the same backup",
      "pact.backup"}},
    {command_from_zookeeper,
     "nf",
     GROUP_ZOOKEEPER,
     NULL,
     {"from-zookeeper", "[-n] [-f] [--accept NAME] [--anew] [--unit UNIT] ZOO.CFG [DATA]",
      "Switch this host from ZooKeeper to pactd.",
      "All znodes and sessions stay.\n"
      "Run the command on each member. DATA is the replica's data directory.\n"
      "-n             change nothing; list the obstacles and pactd's settings, while ZooKeeper runs\n"
      "-f             go on in spite of all refusals that name this option\n"
      "--accept NAME  go on in spite of the refusal with this name; commas separate names\n"
      "--anew         convert even if ZooKeeper has not served here since to-zookeeper\n"
      "--unit UNIT    stop and disable this systemd unit of ZooKeeper",
      "-n /etc/zookeeper/conf/zoo.cfg"}},
    {command_to_zookeeper,
     "nf",
     GROUP_ZOOKEEPER,
     NULL,
     {"to-zookeeper", "[-n] [-f] [--accept NAME] [--unit UNIT] ZOO.CFG [DATA]",
      "Switch this host back to ZooKeeper, or abort from-zookeeper.",
      "Run the command on each member. DATA is the replica's data directory.\n"
      "-n             change nothing; list the obstacles and losses, while pactd runs\n"
      "-f             go on in spite of all refusals that name this option\n"
      "--accept NAME  go on in spite of the refusal with this name\n"
      "--unit UNIT    enable and start this systemd unit of ZooKeeper",
      "-n /etc/zookeeper/conf/zoo.cfg"}},
    {command_watch,
     "r",
     GROUP_READ,
     NULL,
     {"watch", "[-r] [--settle MIN[:MAX]] [PATH] [-- COMMAND…]", "Print a line, or run a command, for each change.",
      "Watches PATH and its children, and stops when PATH is gone.\n"
      "With COMMAND, follows PATH through symlinks and replaced files.\n"
      "-r                  watch the whole subtree\n"
      "--settle MIN[:MAX]  run COMMAND after MIN without a change, but at the latest after MAX; repeat a failed run, "
      "and wait for a deleted PATH",
      "--settle 1s /app -- systemctl reload app"}},
    {command_log,
     "r",
     GROUP_READ,
     NULL,
     {"log", "[-r] [--since WHEN] [--follow] [PATH]", "List who changed a znode, and when.",
      "Lists the changes of PATH and its children, with the newest change last.\n"
      "Without PATH, lists all changes, including those of grants and members.\n"
      "-r            list the changes of the whole subtree\n"
      "--since WHEN  begin after a zxid, or at a time such as -10m or 2026-12-24T18:00\n"
      "--follow      wait for further changes",
      "-r --since -10m /app"}},
    {command_sync, "", GROUP_READ, NULL, {"sync", "", "Wait until all earlier commits are visible.", "", ""}},
    {command_sessions,
     "",
     GROUP_LOCKS,
     NULL,
     {"sessions", "[end ID]", "List the sessions of clients, or end one.",
      "end ID  end a session with its locks and ephemerals, and wait until they are free", "end 1f"}},
    {command_locks, "", GROUP_LOCKS, NULL, {"locks", "", "List who holds each lock, and who waits.", "", ""}},
    {command_lock,
     "sxnw:E:t:om",
     GROUP_LOCKS,
     NULL,
     {"lock", "[-s] [-n | -w SECONDS] [-E STATUS] [-t TIME] [-o] [-m] PATH COMMAND…",
      "Take a lock, and run a command under that lock.",
      "flock takes the same lock on a mount.\n"
      "-s          take a shared lock\n"
      "-n          give up at once if the lock is not available\n"
      "-w SECONDS  give up after waiting for SECONDS\n"
      "-E STATUS   set the exit status for giving up (default: 1)\n"
      "-t TIME     set the timeout of the session (1s to 300s; default 10s)\n"
      "-o          leave the processes running that outlive COMMAND\n"
      "-m          do not wait until this host's mounts are up to date",
      "-n /locks/report report.sh"}},
    {command_elect,
     "d:t:om",
     GROUP_LOCKS,
     NULL,
     {"elect", "[-d DATA] [-t TIME] [-o] [-m] PATH COMMAND…", "Wait to become the leader, and then run a command.",
      "Each candidate has an entry in the directory PATH. The first entry leads.\n"
      "-d DATA  store DATA in this candidate's entry\n"
      "-t, -o and -m are as for lock.",
      "/leader report.sh"}},
    {command_hold,
     "o",
     GROUP_LOCKS,
     NULL,
     {"hold", "[-o] PATH COMMAND…", "Run a command, and end it if the caller loses its lock.",
      "COMMAND is ended if PATH or the session of its mount is lost.\n"
      "PATH is a local path in a mount: a node with {owner}, or a locked file.\n"
      "-o  leave the processes running that outlive COMMAND",
      "/mnt/pact/workers/me report.sh"}},
    {command_grant,
     "",
     GROUP_KEYS,
     NULL,
     {"grant", "[--as UID:GID] [--key-out FILE] NAME PATH r|rw", "Give a principal access to a subtree.",
      "With r, the principal NAME may read. With rw, it may also write.\n"
      "--key-out FILE  write the key of a new principal to FILE\n"
      "--as UID:GID    make all requests of the principal act as this user",
      "--key-out web.key web /app r"}},
    {command_revoke,
     "",
     GROUP_KEYS,
     NULL,
     {"revoke", "NAME [PATH]", "Revoke a principal's access.",
      "Without PATH, revokes all access and disconnects the principal.", "web /app"}},
    {command_rekey,
     "",
     GROUP_KEYS,
     NULL,
     {"rekey", "(--key-out FILE | --end-old) NAME", "Replace a principal's key, in two steps.",
      "--key-out FILE  create a new key; the old key stays valid\n"
      "--end-old       revoke the old key, once all hosts have the new key",
      "--key-out new.key web"}},
    {command_whoami,
     "",
     GROUP_KEYS,
     NULL,
     {"whoami", "[PATH]", "Show whose key is in use, and what the key may do.", "", "/app"}},
    {command_principals,
     "",
     GROUP_KEYS,
     NULL,
     {"principals", "", "List the principals and their permissions.", "", ""}},
    {command_member,
     "",
     GROUP_CLUSTER,
     member_verbs,
     {"member", "VERB …", "Add, remove or replace the members of a running ensemble.", "", "add 4=10.0.0.4:7281:7181"}},
    {command_limits,
     "",
     GROUP_CLUSTER,
     NULL,
     {"limits", "[tree=SIZE|default] [file=SIZE|default]", "Show or set the size limits of the tree and of a file.",
      "An argument such as tree=512M or file=1M sets that limit.", "file=1M"}},
    {command_quota,
     "",
     GROUP_CLUSTER,
     NULL,
     {"quota", "PATH [bytes=SIZE nodes=COUNT]", "Show or set the quota of a directory.", "0 means no limit.",
      "/app bytes=10M nodes=1000"}},
    {command_digest, "", GROUP_CLUSTER, NULL, {"digest", "", "Print a hash of the whole state, and its zxid.", "", ""}},
    {command_completion,
     "",
     GROUP_SHELL,
     NULL,
     {"completion", "bash|zsh", "Print a shell script that completes commands and paths.", "", "bash"}},
    {0},
};

void list_commands(const char *argument, char *to, size_t cap)
{
    size_t len = 0;
    *to = '\0';
    for (const struct command *command = commands; command->run != NULL && len < cap; command++)
        if (strstr(command->help.arguments, argument) != NULL)
            len += (size_t)snprintf(to + len, cap - len, " %s", command->help.name);
}

void list_host_verbs(char *to, size_t cap)
{
    size_t len = 0;
    for (const struct command_help *verb = host_verbs; verb->name != NULL && len < cap; verb++)
        len += (size_t)snprintf(to + len, cap - len, " %s", verb->name);
}
