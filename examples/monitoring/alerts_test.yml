# Tests of alerts.yml: promtool test rules alerts_test.yml
# Each test lists all alerts that fire at a given time, so it also shows that the other alerts stay quiet.
# Samples are one minute apart. "1x9" is ten samples of 1, and "0+5x9" is ten samples that rise from 0 in steps of 5.
rule_files:
  - alerts.yml

tests:
  - name: A member dies, and comes back after ten minutes
    interval: 1m
    input_series:
      - {series: 'up{job="pactfs",instance="a"}', values: 1x20}
      - {series: 'up{job="pactfs",instance="b"}', values: 1x4 0x9 1x5}
      - {series: 'pactfs_serves{job="pactfs",instance="a"}', values: 1x20}
      - {series: 'pactfs_member_reachable{job="pactfs",instance="a",id="2"}', values: 1x4 0x9 1x5}
    promql_expr_test:
      - expr: &firing sum without (alertstate, job, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PactfsReplicaDown",instance="b"}', value: 1}
          - {labels: '{alertname="PactfsMemberUnreachable",id="2"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples: []

  - name: A replica that is cut off does not get the other members blamed
    interval: 1m
    input_series:
      - {series: 'up{job="pactfs",instance="a"}', values: 1x9}
      - {series: 'pactfs_serves{job="pactfs",instance="a"}', values: 1x9}
      - {series: 'pactfs_serves{job="pactfs",instance="b"}', values: 0x9}
      - {series: 'pactfs_member_reachable{job="pactfs",instance="a",id="2"}', values: 0x9}
      - {series: 'pactfs_member_reachable{job="pactfs",instance="b",id="1"}', values: 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="PactfsMemberUnreachable",id="2"}', value: 1}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PactfsMemberUnreachable",id="2"}', value: 1}
          - {labels: '{alertname="PactfsReplicaNotServing",instance="b"}', value: 1}

  - name: Two followers cannot reach each other
    interval: 1m
    input_series:
      - {series: 'pactfs_serves{job="pactfs",instance="a"}', values: 1x9}
      - {series: 'pactfs_serves{job="pactfs",instance="b"}', values: 1x9}
      - {series: 'pactfs_leads{job="pactfs",instance="a"}', values: 1x9}
      - {series: 'pactfs_leads{job="pactfs",instance="b"}', values: 0x9}
      - {series: 'pactfs_member_reachable{job="pactfs",instance="a",id="3"}', values: 1x4 0x4}
      - {series: 'pactfs_member_reachable{job="pactfs",instance="b",id="3"}', values: 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="PactfsLinkCut",instance="b",id="3"}', value: 1}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PactfsMemberUnreachable",id="3"}', value: 1}

  - name: An ensemble loses its leader while another ensemble is healthy
    interval: 1m
    input_series:
      - {series: 'up{job="pactfs",instance="a"}', values: 1x9}
      - {series: 'pactfs_serves{job="pactfs",instance="a"}', values: 1 0x8}
      - {series: 'up{job="pactfs-other",instance="x"}', values: 1x9}
      - {series: 'pactfs_serves{job="pactfs-other",instance="x"}', values: 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples: []
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="PactfsUnavailable"}', value: 1}

  - name: Every replica is down, and so is a target of another job
    interval: 1m
    input_series:
      - {series: 'up{job="pactfs",instance="a"}', values: 0x9}
      - {series: 'up{job="node",instance="x"}', values: 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="PactfsUnavailable"}', value: 1}
          - {labels: '{alertname="PactfsReplicaDown",instance="a"}', value: 1}

  - name: An empty replica has no cluster, but a former member has another one
    interval: 1m
    input_series:
      - {series: 'pactfs_replica_info{job="pactfs",instance="a",id="1",cluster_id="aa"}', values: 1x20}
      - {series: 'pactfs_replica_info{job="pactfs",instance="b",id="2",cluster_id=""}', values: 1x20}
      - {series: 'pactfs_replica_info{job="pactfs",instance="c",id="3",cluster_id="cc"}', values: _x10 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PactfsSplitCluster"}', value: 1}

  - name: Two leaders are seen around an election, and later for good
    interval: 1m
    input_series:
      - {series: 'pactfs_replica_info{job="pactfs",instance="a",id="1",cluster_id="aa"}', values: 1x10}
      - {series: 'pactfs_replica_info{job="pactfs",instance="b",id="2",cluster_id="aa"}', values: 1x10}
      - {series: 'pactfs_leads{job="pactfs",instance="a"}', values: 1 1 0 0 0 1x5}
      - {series: 'pactfs_leads{job="pactfs",instance="b"}', values: 0 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples: []
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="PactfsTwoLeaders",cluster_id="aa"}', value: 1}

  - name: One member lags for a moment, and another for a long time
    interval: 1m
    input_series:
      - {series: 'pactfs_member_lag{job="pactfs",instance="a",id="2"}', values: 50000x2 0x7}
      - {series: 'pactfs_member_lag{job="pactfs",instance="a",id="3"}', values: 20000x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PactfsMemberLagging",id="3"}', value: 1}

  - name: One replica is stalled for a moment, and another stays stalled
    interval: 1m
    input_series:
      - {series: 'pactfs_stalled{job="pactfs",instance="a"}', values: 1 0x8}
      - {series: 'pactfs_stalled{job="pactfs",instance="b"}', values: 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="PactfsReplicaStalled",instance="b"}', value: 1}

  - name: A link is slow for one large file, and a disk stays slow
    interval: 1m
    input_series:
      - {series: 'pactfs_member_slow{job="pactfs",instance="a",id="2",part="link"}', values: 1 1 0x7}
      - {series: 'pactfs_member_slow{job="pactfs",instance="a",id="3",part="disk"}', values: 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PactfsMemberSlow",id="3",part="disk"}', value: 1}

  - name: Three elections are tolerated, and a fourth is not
    interval: 1m
    input_series:
      - {series: 'pactfs_epoch{job="pactfs",instance="a"}', values: 1 2 3 4 4 5x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PactfsFrequentElections"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: One disk is fast and one is slow, and writes are fast
    interval: 1m
    input_series:
      - {series: 'pactfs_sync_seconds_bucket{job="pactfs",instance="a",le="0.01"}', values: 0+100x20}
      - {series: 'pactfs_sync_seconds_bucket{job="pactfs",instance="a",le="1"}', values: 0+100x20}
      - {series: 'pactfs_sync_seconds_bucket{job="pactfs",instance="a",le="+Inf"}', values: 0+100x20}
      - {series: 'pactfs_sync_seconds_bucket{job="pactfs",instance="b",le="0.01"}', values: 0+90x20}
      - {series: 'pactfs_sync_seconds_bucket{job="pactfs",instance="b",le="1"}', values: 0+100x20}
      - {series: 'pactfs_sync_seconds_bucket{job="pactfs",instance="b",le="+Inf"}', values: 0+100x20}
      - {series: 'pactfs_write_seconds_bucket{job="pactfs",instance="a",le="0.01"}', values: 0+100x20}
      - {series: 'pactfs_write_seconds_bucket{job="pactfs",instance="a",le="4"}', values: 0+100x20}
      - {series: 'pactfs_write_seconds_bucket{job="pactfs",instance="a",le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PactfsSlowDisk",instance="b"}', value: 1}

  - name: Writes are slow
    interval: 1m
    input_series:
      - {series: 'pactfs_write_seconds_bucket{job="pactfs",instance="a",le="0.01"}', values: 0+90x20}
      - {series: 'pactfs_write_seconds_bucket{job="pactfs",instance="a",le="4"}', values: 0+100x20}
      - {series: 'pactfs_write_seconds_bucket{job="pactfs",instance="a",le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PactfsSlowWrites"}', value: 1}

  - name: The tree fills up, and a follower that restarts counts old refusals
    interval: 1m
    input_series:
      - {series: 'pactfs_tree_nearly_full{job="pactfs",instance="a"}', values: 0x4 1x20}
      - {series: 'pactfs_leads{job="pactfs",instance="a"}', values: 1x25}
      - {series: 'pactfs_tree_full_total{job="pactfs",instance="a"}', values: 7x11 9x13}
      - {series: 'pactfs_leads{job="pactfs",instance="b"}', values: 0x25}
      - {series: 'pactfs_tree_full_total{job="pactfs",instance="b"}', values: 7 0 7x23}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PactfsTreeNearlyFull"}', value: 1}
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PactfsTreeNearlyFull"}', value: 1}
          - {labels: '{alertname="PactfsTreeFull"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="PactfsTreeNearlyFull"}', value: 1}

  - name: Clocks are slightly ahead, far ahead and far behind
    interval: 1m
    input_series:
      - {series: 'pactfs_member_clock_ahead_seconds{job="pactfs",instance="a",id="1"}', values: 0.5x9}
      - {series: 'pactfs_member_clock_ahead_seconds{job="pactfs",instance="a",id="2"}', values: 3x9}
      - {series: 'pactfs_member_clock_ahead_seconds{job="pactfs",instance="a",id="3"}', values: -3x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PactfsClockSkew",id="2"}', value: 1}
          - {labels: '{alertname="PactfsClockSkew",id="3"}', value: 1}

  - name: An upgrade is left unfinished
    interval: 4m
    input_series:
      - {series: 'pactfs_build_info{job="pactfs",instance="a",version="1.0.0"}', values: 1x90}
      - {series: 'pactfs_build_info{job="pactfs",instance="b",version="1.0.1"}', values: 1x90}
    promql_expr_test:
      - expr: *firing
        eval_time: 5h
        exp_samples: []
      - expr: *firing
        eval_time: 6h
        exp_samples:
          - {labels: '{alertname="PactfsMixedVersions"}', value: 1}

  - name: Disks have room, have under a tenth left, and lack room for a snapshot
    interval: 1m
    input_series:
      - {series: 'pactfs_disk_size_bytes{job="pactfs",instance="a"}', values: 1e10x9}
      - {series: 'pactfs_disk_free_bytes{job="pactfs",instance="a"}', values: 2e9x9}
      - {series: 'pactfs_tree_bytes{job="pactfs",instance="a"}', values: 1e6x9}
      - {series: 'pactfs_disk_size_bytes{job="pactfs",instance="b"}', values: 1e10x9}
      - {series: 'pactfs_disk_free_bytes{job="pactfs",instance="b"}', values: 9e8x9}
      - {series: 'pactfs_tree_bytes{job="pactfs",instance="b"}', values: 1e6x9}
      - {series: 'pactfs_disk_size_bytes{job="pactfs",instance="c"}', values: 1e10x9}
      - {series: 'pactfs_disk_free_bytes{job="pactfs",instance="c"}', values: 2e9x9}
      - {series: 'pactfs_tree_bytes{job="pactfs",instance="c"}', values: 2e9x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PactfsDiskNearlyFull",instance="b"}', value: 1}
          - {labels: '{alertname="PactfsDiskNearlyFull",instance="c"}', value: 1}

  - name: A disk is full
    interval: 1m
    input_series:
      - {series: 'pactfs_disk_full{job="pactfs",instance="a"}', values: 0 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="PactfsDiskFull",instance="a"}', value: 1}

  - name: Two members cannot store the leader's snapshot, one of them for lack of space
    interval: 1m
    input_series:
      - {series: 'pactfs_snapshot_install_failing{job="pactfs",instance="a"}', values: 0 1 1}
      - {series: 'pactfs_disk_full{job="pactfs",instance="a"}', values: 0 0 0}
      - {series: 'pactfs_snapshot_install_failing{job="pactfs",instance="b"}', values: 0 1 1}
      - {series: 'pactfs_disk_full{job="pactfs",instance="b"}', values: 0 1 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PactfsSnapshotNotStored",instance="a"}', value: 1}
          - {labels: '{alertname="PactfsDiskFull",instance="b"}', value: 1}

  - name: History is dropped while a replica runs, at its start, and never
    interval: 1m
    input_series:
      - {series: 'pactfs_history_drops_total{job="pactfs",instance="a"}', values: 0 1x90}
      - {series: 'pactfs_history_drops_total{job="pactfs",instance="b"}', values: 1x91}
      - {series: 'pactfs_history_drops_total{job="pactfs",instance="c"}', values: 0x91}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PactfsHistoryDropped",instance="a"}', value: 1}
          - {labels: '{alertname="PactfsHistoryDropped",instance="b"}', value: 1}
      - expr: *firing
        eval_time: 90m
        exp_samples: []

  - name: Memory is ample, is short, and has an unknown limit
    interval: 1m
    input_series:
      - {series: 'pactfs_memory_used_bytes{job="pactfs",instance="a"}', values: 70x9}
      - {series: 'pactfs_memory_limit_bytes{job="pactfs",instance="a"}', values: 100x9}
      - {series: 'pactfs_memory_used_bytes{job="pactfs",instance="b"}', values: 90x9}
      - {series: 'pactfs_memory_limit_bytes{job="pactfs",instance="b"}', values: 100x9}
      - {series: 'pactfs_memory_used_bytes{job="pactfs",instance="c"}', values: 90x9}
      - {series: 'pactfs_memory_limit_bytes{job="pactfs",instance="c"}', values: 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PactfsMemoryNearlyFull",instance="b"}', value: 1}

  - name: A replica and a ZooKeeper server run out of file descriptors
    interval: 1m
    input_series:
      - {series: 'open_file_descriptor_count{job="pactfs",instance="a"}', values: 700x4 900x9}
      - {series: 'max_file_descriptor_count{job="pactfs",instance="a"}', values: 1000x14}
      - {series: 'open_file_descriptor_count{job="zookeeper",instance="x"}', values: 700x4 900x9}
      - {series: 'max_file_descriptor_count{job="zookeeper",instance="x"}', values: 1000x14}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PactfsOpenFilesNearlyFull",instance="a"}', value: 1}

  - name: A mount loses its session, and fences a process
    interval: 1m
    input_series:
      - {series: 'pactfs_mount_connected{job="node",instance="a"}', values: 1 0x2 1x6}
      - {series: 'pactfs_mount_fenced{job="node",instance="a"}', values: 0 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PactfsMountDisconnected",instance="a"}', value: 1}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PactfsProcessesFenced",instance="a"}', value: 1}

  - name: A mount answers opens during a short outage
    interval: 1m
    input_series:
      - {series: 'pactfs_mount_stale_reads_total{job="node",instance="a"}', values: 0x2 7x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PactfsStaleReads",instance="a"}', value: 1}
      - expr: *firing
        eval_time: 9m
        exp_samples: []

  - name: One mount loses a write, and another is restarted long after a loss
    interval: 1m
    input_series:
      - {series: 'pactfs_mount_lost_writes_total{job="node",instance="a"}', values: 0x2 1x70}
      - {series: 'pactfs_mount_lost_writes_total{job="node",instance="b"}', values: 4x2 0x70}
    promql_expr_test:
      - expr: *firing
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="PactfsWritesLost",instance="a"}', value: 1}
      - expr: *firing
        eval_time: 65m
        exp_samples: []

  - name: A mount's metrics stop being copied
    interval: 1m
    input_series:
      - {series: 'node_textfile_mtime_seconds{job="node",instance="a",file="/x/pactfs.prom"}', values: 0+60x3 180x9}
      - {series: 'node_textfile_mtime_seconds{job="node",instance="a",file="/x/apt.prom"}', values: 0x12}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples: []
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="PactfsMountSilent",instance="a",file="/x/pactfs.prom"}', value: 1}

  - name: A snapshot does not load, and so the next backup fails
    interval: 1m
    input_series:
      - {series: 'pactfs_snapshot_unloadable{job="pactfs",instance="a"}', values: 0 1 1 0}
      - {series: 'pactfs_backup_failed{job="node",instance="b"}', values: 0 0 1 0}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PactfsSnapshotUnloadable",instance="a"}', value: 1}
          - {labels: '{alertname="PactfsBackupFailed",instance="b"}', value: 1}
      - expr: *firing
        eval_time: 3m
        exp_samples: []

  - name: Backups stop
    interval: 1m
    input_series:
      - {series: 'pactfs_backup_last_success_timestamp_seconds{job="node",instance="a"}', values: -93400x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples: []
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="PactfsBackupsStopped",instance="a"}', value: 1}
