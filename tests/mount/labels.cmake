# The mount tests and legacy tests that have each label. A test without the label `default` runs with tests/run --ci,
# unless tests/costly.txt lists the test, and with --all.

# These show each feature of the README. They change no setting of the machine, need no service, and pass on a busy machine.
# With the build and the unit tests, they must stay under 8 minutes on two processors.
set(mount_default
    readme examples recipes cannot_mount destdir released_cli                # the first look, the tour and the installation
    recipes_program recipes_install basic_examples
    posix written_files links mapped special control unborn small_rewrites   # files
    processes lost_writes                                                    # processes that share a file
    tokens ttl owner_watch txn                                               # sequences, lifetimes and transactions
    crash durable ensemble orphans close_to_open versions                    # durable, exactly once, ordered and atomic
    locks locks_herd session fence grace locks_cut_off                       # locked and fenced
    ghost_kinds close_events missed fanotify                                 # events
    setup_hosts setup_leave grants members                                   # hosts, keys and members
    backup export setup_restore_command at authors apply                     # backups and history
    subscriptions keep cache_file versions_reads                             # what a mount keeps
    reload                                                                   # upgrades
    large_writes tree_limit                                                  # limits
    metrics mount_metrics pactctl_paths pactctl_quotes pactctl_watch         # monitoring and pactctl
    zookeeper zookeeper_tls zookeeper_sasl)
set(legacy_default tools)

# These are the main paths. Together with sim.few they must stay under 2 minutes on two processors.
set(mount_fast posix fsx one_process closing writeback written_files truncations mapped tmpfile links locks session ghost_events
               ghost_kinds close_events members versions_reads grants zookeeper)

# Together these use most of what the programs can do, so they run under the sanitizers. The others do so with --soak.
set(mount_essential at backup borders crowd missed missed_by_name borders_by_name export fsx fsx_tree subscriptions links locks reload
                    members metrics one_process open_files posix processes restore session versions_reads versions_rights versions_sync
                    grace txn txn_lifetimes busy_writers zookeeper apply traffic lost_writes status_files outage_calls
                    apply_others backup_rotation plain_twins sessions_end reloads recipes reload_view outage_waits zookeeper_failing)

# tests/run --ci runs only these under the sanitizers.
set(mount_sample posix open_files locks reload reload_view members apply zookeeper outage_waits recipes)

# tests/run --ci runs these alone, and judges their timed checks.
set(mount_judged failover unplugged busy_writers)

# These make no mount and need no root, so they run on any machine.
set(mount_unprivileged alerts backup clock import_check long_close pactctl_large pactctl_quotes refused_writes shares timed_checks
                       zookeeper_large zookeeper_limits zookeeper_memory zookeeper_moves zookeeper_revocation zookeeper_tls)

# These take both processors or must see no election, so no test runs beside them.
set(mount_alone catchup failover fleet netns slow_disks storm archive archive_cluster oldest_kernel oldest_kernel_all)
