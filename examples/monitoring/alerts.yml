# Alert rules for pactfs. They expect one job for each ensemble, with a name that begins with "pactfs".
# A critical alert means that writes fail or that data is at risk. A warning leaves time to act.
groups:
  - name: pactfs-ensemble
    rules:
      # This rule starts from `up`, so that it also fires when every replica is down.
      - alert: PactfsUnavailable
        expr: count by (job) (up{job=~"pactfs.*"}) unless on (job) pactfs_serves == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No replica of {{ $labels.job }} is serving."
          description: >-
            The ensemble has no leader, or Prometheus cannot reach it. Run "pactctl status", and see FAILURES in
            pactfs-operations(7).

      # Around an election, two scrapes can each find a leader, so the rule waits for the next scrapes.
      - alert: PactfsTwoLeaders
        expr: count by (job, cluster_id) (pactfs_replica_info and on (job, instance) pactfs_leads == 1) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.job }} lead the same cluster."
          description: >-
            Each leader grants locks and accepts writes. Take a backup through each. Then stop the side with fewer
            members, and empty its data directories. See FAILURES in pactfs-operations(7).

      - alert: PactfsSplitCluster
        expr: count by (job) (count by (job, cluster_id) (pactfs_replica_info{cluster_id!=""})) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The replicas of {{ $labels.job }} belong to {{ $value }} different clusters."
          description: >-
            After a recovery or a restore, a former member may still be running with its old data. Stop that replica,
            and see FAILURES in pactfs-operations(7).

      # Only replicas that serve are asked, because a replica that is cut off reports all the others as unreachable.
      # If the leader reaches the member, PactfsLinkCut fires instead.
      - alert: PactfsMemberUnreachable
        expr: >-
          count by (job, id) (pactfs_member_reachable == 0 and on (job, instance) pactfs_serves == 1)
          unless on (job, id) (pactfs_member_reachable == 1 and on (job, instance) pactfs_leads == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.id }} of {{ $labels.job }} is unreachable."
          description: >-
            The ensemble still works. If the member has a vote, the ensemble tolerates one failure less. If the
            member runs, check the network. Otherwise start the member, or replace it: see MEMBERS in pactfs-operations(7).

      - alert: PactfsLinkCut
        expr: >-
          pactfs_member_reachable == 0 and on (job, instance) pactfs_serves == 1
          and on (job, id) (pactfs_member_reachable == 1 and on (job, instance) pactfs_leads == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The replica {{ $labels.instance }} cannot reach member {{ $labels.id }}, although the leader can."
          description: >-
            Both replicas run, but they may fail to elect the next leader. Check the firewall and the routes between them.

      - alert: PactfsMemberLagging
        expr: max by (job, id) (pactfs_member_lag) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.id }} of {{ $labels.job }} is {{ $value | humanize }} log entries behind."
          description: The mounts that use this member show old data. Check the member's disk and network.

      - alert: PactfsReplicaStalled
        expr: pactfs_stalled == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No write ends at {{ $labels.instance }}, or a majority is far ahead."
          description: >-
            If all replicas are stalled, check their storage. See SLOW MEMBERS in pactfs-operations(7).

      - alert: PactfsMemberSlow
        expr: max by (job, id, part) (pactfs_member_slow) == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.part }} of member {{ $labels.id }} of {{ $labels.job }} is slow."
          description: >-
            Writes slow down whenever a majority needs this member. See SLOW MEMBERS in pactfs-operations(7).

      # A rolling restart of three replicas causes up to three elections.
      - alert: PactfsFrequentElections
        expr: max by (job) (changes(pactfs_epoch[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has elected a leader {{ $value }} times in 15 minutes."
          description: >-
            Writes wait during each election. Look for stalled hosts and a slow network, and see --silence in pactd(8).

      - alert: PactfsSlowWrites
        expr: histogram_quantile(0.99, sum by (job, le) (rate(pactfs_write_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One write in 100 to {{ $labels.job }} takes more than {{ $value | humanizeDuration }}."
          description: The leader's log says what to check.

      - alert: PactfsTreeNearlyFull
        expr: max by (job) (pactfs_tree_nearly_full) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The tree of {{ $labels.job }} has reached 80 % of its memory limit."
          description: Delete data, or raise the limit. See MEMORY in pactfs-operations(7).

      # A replica that has just started counts old refusals again while it applies its log.
      - alert: PactfsTreeFull
        expr: max by (job) (increase(pactfs_tree_full_total[5m]) > 0 and on (job, instance) pactfs_leads == 1)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} refuses writes, because its tree is at the memory limit."
          description: Delete data, or raise the limit. See MEMORY in pactfs-operations(7).

      - alert: PactfsClockSkew
        expr: max by (job, id) (abs(pactfs_member_clock_ahead_seconds)) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of member {{ $labels.id }} of {{ $labels.job }} is off by {{ $value | humanizeDuration }}."
          description: Correct the clock of that host. See TIME in pactfs-operations(7).

      - alert: PactfsMixedVersions
        expr: count by (job) (count by (job, version) (pactfs_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The replicas of {{ $labels.job }} have run {{ $value }} different versions for six hours."
          description: Complete the upgrade, or roll it back. See UPGRADES in pactfs-operations(7).

  - name: pactfs-replica
    rules:
      - alert: PactfsReplicaDown
        expr: up{job=~"pactfs.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot reach the replica {{ $labels.instance }}."
          description: Run "systemctl status pactd" on that host.

      - alert: PactfsReplicaNotServing
        expr: pactfs_serves == 0 and on (job) pactfs_serves == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replica {{ $labels.instance }} is running, but does not follow the leader."
          description: The replica is cut off, is still catching up, or has a full disk. Its log gives the reason.

      - alert: PactfsDiskFull
        expr: pactfs_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of the replica {{ $labels.instance }} is full."
          description: Free some space. The replica then resumes automatically.

      # If the cause is a full disk, PactfsDiskFull fires instead.
      - alert: PactfsSnapshotNotStored
        expr: pactfs_snapshot_install_failing == 1 unless pactfs_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The replica {{ $labels.instance }} cannot store the leader's snapshot."
          description: The replica cannot catch up, so the ensemble tolerates one failure less. Its log gives the cause.

      - alert: PactfsSnapshotUnloadable
        expr: pactfs_snapshot_unloadable == 1
        labels: {severity: critical}
        annotations:
          summary: "The last snapshot of the replica {{ $labels.instance }} does not load."
          description: >-
            This is a bug. The replica keeps its log, which now grows. Empty no data directory, and see "All replicas fail
            alike" in pactfs-operations(7).

      # Damage is usually found at the start, so the counter of a new series can begin above 0.
      - alert: PactfsHistoryDropped
        expr: >-
          increase(pactfs_history_drops_total[1h]) > 0
          or pactfs_history_drops_total > 0 unless pactfs_history_drops_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "The replica {{ $labels.instance }} has dropped old history."
          description: >-
            Its disk is short of space, or a file is damaged. Its log says which. See SIZING and DAMAGE in
            pactfs-operations(7).

      # The next snapshot is about as large as the tree, and the log needs new segments meanwhile.
      - alert: PactfsDiskNearlyFull
        expr: >-
          pactfs_disk_free_bytes < pactfs_disk_size_bytes / 10
          or pactfs_disk_free_bytes < pactfs_tree_bytes + 64 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of the replica {{ $labels.instance }} has {{ $value | humanize1024 }}B left."
          description: Free some space, or lower --history-size. See SIZING in pactfs-operations(7).

      - alert: PactfsSlowDisk
        expr: histogram_quantile(0.99, rate(pactfs_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One sync in 100 on {{ $labels.instance }} takes more than {{ $value | humanizeDuration }}."
          description: Writes wait for the disks of a majority. Check what else uses this disk.

      - alert: PactfsMemoryNearlyFull
        expr: pactfs_memory_used_bytes / (pactfs_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replica {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory."
          description: The replica exits when it runs out of memory. See MEMORY in pactfs-operations(7).

      # ZooKeeper's servers have metrics with the same names, so this rule selects the job.
      - alert: PactfsOpenFilesNearlyFull
        expr: open_file_descriptor_count{job=~"pactfs.*"} / max_file_descriptor_count > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replica {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
          description: Raise the limit of open files. See SIZING in pactfs-operations(7).

  - name: pactfs-mount
    rules:
      - alert: PactfsMountDisconnected
        expr: pactfs_mount_connected == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The mount on {{ $labels.instance }} has no connection to a replica."
          description: Programs on that host cannot write, and read old data. The mount's log gives the reason.

      - alert: PactfsWritesLost
        expr: increase(pactfs_mount_lost_writes_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The mount on {{ $labels.instance }} has discarded writes within the last hour."
          description: The mount's log names each file and the reason. Check those files, and write them again.

      - alert: PactfsStaleReads
        expr: increase(pactfs_mount_stale_reads_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The mount on {{ $labels.instance }} has answered fresh reads without a leader."
          description: Programs on that host may have read old data. See FRESH READS in pactfs-semantics(7).

      # When a mount has failed, the node exporter keeps serving the last copy of the mount's metrics.
      - alert: PactfsMountSilent
        expr: time() - node_textfile_mtime_seconds{file=~"(.*/)?pactfs.*[.]prom"} > 300
        labels: {severity: warning}
        annotations:
          summary: "The metrics of the mount on {{ $labels.instance }} are {{ $value | humanizeDuration }} old."
          description: Either the mount has failed, or pactfs-metrics@.service cannot write its file.

      - alert: PactfsProcessesFenced
        expr: pactfs_mount_fenced > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mount on {{ $labels.instance }} has fenced processes: {{ $value }}."
          description: >-
            These processes lost a lock or an ephemeral znode, and cannot write until they are restarted. See Sessions
            in pactfs(8).

  # pactfs-backup.timer runs once a day, and writes these metrics for the node exporter.
  - name: pactfs-backups
    rules:
      - alert: PactfsBackupFailed
        expr: pactfs_backup_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "The last backup on {{ $labels.instance }} has failed."
          description: Run "journalctl -u pactfs-backup" there. Restart no replica until you know the cause.

      - alert: PactfsBackupsStopped
        expr: time() - pactfs_backup_last_success_timestamp_seconds > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has made no backup for more than a day."
          description: Run "journalctl -u pactfs-backup" there, and see BACKUPS in pactfs-operations(7).
