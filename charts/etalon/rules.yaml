# Rules for Prometheus, as they are: promtool and Prometheus read this file too. Codes are those of docs/reference/alerts.md.
groups:
- name: etalon-storages
  rules:
  # A new shard has no leader while its pods start, but the collection is available without it.
  - alert: EtalonShardNoLeader
    expr: |
      max by (namespace, collection, shard) (etalon_leader or etalon_up == 0) == 0
      unless (min by (namespace, collection, shard) (etalon_alert{code="UNFORMED"}) == 1
        and on (namespace, collection) etalon_collection_condition{type="Available", status="True"} == 1)
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.shard }} of {{ $labels.collection }} has no leader'
      description: Writes to the buckets of this shard fail. Check that a majority of its pods are running and can reach each other.
      runbook_url: docs/runbooks/EtalonShardNoLeader.md
  - alert: EtalonBucketsInDoubt
    expr: |
      max by (namespace, collection, shard, code) (etalon_alert{code=~"DOUBLED_BUCKETS|LOST_BUCKETS|HELD_TRANSFER|STALE_TERM|DIVERGED"}) == 1
      or max by (namespace, collection, code) (etalon_router_alert{code=~"DOUBLED_BUCKETS|LOST_BUCKETS|QUARANTINED_BUCKETS"}) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'Buckets of {{ $labels.collection }} have two owners or none ({{ $labels.code }})'
      description: Ownership cannot be resolved automatically, and the buckets are unavailable. Resolve it manually as the runbook describes.
      runbook_url: docs/runbooks/EtalonBucketsInDoubt.md
  - alert: EtalonStoreFailing
    expr: etalon_alert{code=~"DISK_FULL|STORE_FAILURE"} == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.replica }} cannot read or write its disk: {{ $labels.code }}'
      description: Its volume is full, failing or has damaged files. Check the free space and health of the volume.
      runbook_url: docs/runbooks/EtalonStoreFailing.md
  - alert: EtalonScrubOverdue
    expr: etalon_alert{code="SCRUB_OVERDUE"} == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.replica }} has not checked all of its files for twice the scrub interval'
      description: Damage on its volume could go unnoticed. Verify the replicas, and check the speed of the volume.
      runbook_url: docs/runbooks/EtalonScrubOverdue.md
  - alert: EtalonStoreOverloaded
    expr: etalon_alert{code="STORE_OVERLOADED"} == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The disk of {{ $labels.replica }} cannot keep up with the write rate'
      description: New writes are rejected until it catches up. Reduce the write rate, use faster volumes or add shards.
      runbook_url: docs/runbooks/EtalonStoreOverloaded.md
  - alert: EtalonWritesRejected
    expr: |
      max by (namespace, collection, shard) (etalon_alert{code="WRITES_REJECTED"}) == 1
      or max by (namespace, collection, router) (etalon_router_alert{code="WRITES_REJECTED"}) == 1
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: 'A storage or router of {{ $labels.collection }} is rejecting writes at a limit'
      description: Clients back off and may time out. The output of etalonctl status names the limit.
      runbook_url: docs/runbooks/EtalonWritesRejected.md
  - alert: EtalonClockSkew
    expr: max by (namespace, collection, shard) (etalon_alert{code="CLOCK_SKEW"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The wall clocks around {{ $labels.shard }} of {{ $labels.collection }} disagree'
      description: Writes may fail with REQUEST_EXPIRED or CLOCK_SKEW. Check the time synchronization of the nodes. If the clocks were ahead and are right again, run etalonctl set-time-back.
      runbook_url: docs/runbooks/EtalonClockSkew.md
  - alert: EtalonStorageDown
    expr: etalon_up == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.replica }} is not responding to its sidecar'
      description: The pod is running, but the storage process is not serving. Check its logs.
      runbook_url: docs/runbooks/EtalonStorageDown.md
  - alert: EtalonShardDegraded
    expr: |
      max by (namespace, collection, shard, code)
        (etalon_alert{code=~"UNREACHABLE_REPLICA|LOW_REDUNDANCY|UNREACHABLE_REPLICASET|SNAPSHOT_BLOCKED"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.shard }} of {{ $labels.collection }} has unavailable replicas: {{ $labels.code }}'
      description: The leader cannot replicate to some replicas, so the shard tolerates fewer failures. Check their pods and the network.
      runbook_url: docs/runbooks/EtalonShardDegraded.md
  - alert: EtalonReplicaBehind
    expr: |
      max by (namespace, collection, shard, replica, code)
        (etalon_alert{code=~"HIGH_REPLICATION_LAG|OUT_OF_SYNC|UNREACHABLE_MASTER|MISSING_MASTER"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.replica }} is not keeping up with its leader: {{ $labels.code }}'
      description: Its data is stale and it cannot take over as leader. Check its disk and its connection to the leader.
      runbook_url: docs/runbooks/EtalonReplicaBehind.md
  - alert: EtalonShardNotFormed
    expr: max by (namespace, collection, shard, code) (etalon_alert{code=~"UNFORMED|COLLECTION_INCOMPLETE"}) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.shard }} of {{ $labels.collection }} is not initialized: {{ $labels.code }}'
      description: Storages are waiting to join their shard, or shards to join the collection. Check the conditions of the collection.
      runbook_url: docs/runbooks/EtalonShardNotFormed.md
  - alert: EtalonTopologyInvalid
    expr: |
      max by (namespace, collection, shard, code) (etalon_alert{code="INVALID_CFG"}) == 1
      or max by (namespace, collection, router, code) (etalon_router_alert{code=~"INVALID_CFG|NO_TOPOLOGY"}) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'A storage or router of {{ $labels.collection }} has no valid topology: {{ $labels.code }}'
      description: Two different topologies have the same version, or none could be loaded. Check the logs of the affected pod.
      runbook_url: docs/runbooks/EtalonTopologyInvalid.md

- name: etalon-buckets
  rules:
  - alert: EtalonTransferStuck
    expr: |
      max by (namespace, collection, shard, code)
        (etalon_alert{code=~"STUCK_TRANSFER|REBALANCER_SHARD_UNREACHABLE|COMPARISON_PENDING"}) == 1
      or max by (namespace, collection, code) (etalon_router_alert{code="STUCK_TRANSFER"}) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Bucket transfers of {{ $labels.collection }} are stuck: {{ $labels.code }}'
      description: A transfer is waiting for an unresponsive shard, or is blocking calls to its bucket. Check that both shards have a leader.
      runbook_url: docs/runbooks/EtalonTransferStuck.md
  # A large bucket may take longer than 15 minutes, so a copy that gets further than before counts as progress.
  # The remaining buckets are absent while they cannot be counted, as when a source has no leader.
  - alert: EtalonReshardingStuck
    expr: |
      (max by (namespace, collection) (etalon_reshard_remaining_buckets) > 0
        or (max by (namespace, collection) (etalon_collection_condition{type="Resharding", status="True"}) == 1
          unless max by (namespace, collection) (etalon_reshard_remaining_buckets)))
      and time() - max by (namespace, collection) (etalon_reshard_last_progress_timestamp_seconds) > 900
      unless sum by (namespace, collection) (etalon_transfer_remaining_bytes > 0)
        < min_over_time((sum by (namespace, collection) (etalon_transfer_remaining_bytes > 0))[15m:1m] offset 2m)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Resharding of {{ $labels.collection }} is not making progress'
      description: Buckets remain to be moved, and no transfer has finished for 15 minutes. Check the Resharding condition.
      runbook_url: docs/runbooks/EtalonReshardingStuck.md
  # Infinite is the disbalance of a shard that is being emptied: that is resharding.
  # A long split changes no count until it commits, so EtalonReshardingStuck judges moves in progress.
  - alert: EtalonDisbalanceNotFalling
    expr: |
      max by (namespace, collection) (etalon_disbalance_ratio < Inf) > 0.05
      and max by (namespace, collection) (etalon_disbalance_ratio < Inf)
        >= max by (namespace, collection) (etalon_disbalance_ratio offset 30m < Inf)
      and max by (namespace, collection) (etalon_disbalance_ratio offset 30m < Inf) > 0.05
      unless max by (namespace, collection) (etalon_reshard_remaining_buckets) > 0
      unless max by (namespace, collection) (etalon_disbalance_ratio < Inf)
        <= max by (namespace, collection) (etalon_byte_disbalance_threshold_ratio)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'A shard of {{ $labels.collection }} is still {{ $value | humanizePercentage }} off its share'
      description: The disbalance has not decreased in 30 minutes. Check the rebalancing settings and the Balanced condition.
      runbook_url: docs/runbooks/EtalonDisbalanceNotFalling.md
  - alert: EtalonBucketTooLargeOrHot
    expr: max by (namespace, collection, code) (etalon_alert{code=~"BUCKET_TOO_LARGE|BUCKET_TOO_HOT"}) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'One bucket of {{ $labels.collection }} exceeds the share of a whole shard: {{ $labels.code }}'
      description: A sharding key cannot be divided, so more shards will not help. Find the bucket with etalonctl top.
      runbook_url: docs/runbooks/EtalonBucketTooLargeOrHot.md
  - alert: EtalonRebalancingImpossible
    expr: |
      max by (namespace, collection, code)
        (etalon_alert{code=~"ALL_WEIGHTS_ZERO|ALL_SHARDS_LOCKED|INVALID_REBALANCING"}) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.collection }} cannot be rebalanced: {{ $labels.code }}'
      description: Shard weights, locks or conflicting manual moves prevent rebalancing. Check spec.shards.
      runbook_url: docs/runbooks/EtalonRebalancingImpossible.md
  - alert: EtalonScaleDownBlocked
    expr: max by (namespace, collection, reason) (etalon_scale_down_blocked) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'Scale-down of {{ $labels.collection }} is blocked: {{ $labels.reason }}'
      description: shardNum was lowered, but the surplus shards cannot be removed. Check the ScaleDownBlocked condition.
      runbook_url: docs/runbooks/EtalonScaleDownBlocked.md

- name: etalon-changes
  rules:
  - alert: EtalonJournalTruncated
    expr: max by (namespace, collection, shard) (etalon_alert{code="JOURNAL_TRUNCATED"}) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.shard }} of {{ $labels.collection }} keeps its changes for less than the retention'
      description: The size limit or a full disk shortens its journal, so readers expire sooner. Raise the limit, or lower the retention.
      runbook_url: docs/runbooks/EtalonJournalTruncated.md
  # Any lag is a large part of a journal that has just begun, so one below a minute does not count. The archiver lags by design,
  # and has its own alert.
  - alert: EtalonConsumerLagging
    expr: |
      max by (namespace, collection, consumer) ((etalon_journal_consumer_lag_seconds{consumer!="etalon:archiver"} > 60)
        / on (namespace, collection, replica) group_left etalon_journal_span_seconds) > 0.75
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The consumer {{ $labels.consumer }} of {{ $labels.collection }} is about to miss changes'
      description: Its lag is over three quarters of the span of a journal. Once it exceeds the span, the consumer must scan again.
      runbook_url: docs/runbooks/EtalonConsumerLagging.md

- name: etalon-routers
  rules:
  - alert: EtalonRouterErrors
    expr: |
      sum by (namespace, collection) (rate(etalon_router_calls_total{code=~"UNAVAILABLE|DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|INTERNAL|DATA_LOSS|UNKNOWN"}[5m]))
        / sum by (namespace, collection) (rate(etalon_router_calls_total[5m])) > 0.01
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: '{{ $value | humanizePercentage }} of the calls to {{ $labels.collection }} fail'
      description: Counts server-side failures only, not results such as NOT_FOUND. Check the alerts of the routers and shards.
      runbook_url: docs/runbooks/EtalonRouterErrors.md
  - alert: EtalonRouterShardUnreachable
    expr: |
      max by (namespace, collection, router, code)
        (etalon_router_alert{code=~"MISSING_MASTER|UNREACHABLE_MASTER|UNREACHABLE_REPLICASET"}) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.router }} cannot reach the leader of a shard: {{ $labels.code }}'
      description: Its clients cannot write to that shard. Check that the shard has a leader and that the router can connect to it.
      runbook_url: docs/runbooks/EtalonRouterShardUnreachable.md
  - alert: EtalonRouterDegraded
    expr: |
      max by (namespace, collection, router, code) (etalon_router_alert{code=~
        "UNREACHABLE_REPLICA|HIGH_REPLICATION_LAG|SUBOPTIMAL_REPLICA|STALE_TOPOLOGY|FEED_INTERRUPTED|UNKNOWN_BUCKETS"}) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.router }} is degraded: {{ $labels.code }}'
      description: Calls succeed, but some need retries or use a more distant replica. Look up the code in the runbook.
      runbook_url: docs/runbooks/EtalonRouterDegraded.md

- name: etalon-security
  rules:
  # The operator reports what it has issued, and each process what it has loaded.
  - alert: EtalonCertificateExpiring
    expr: |
      min by (namespace, collection, certificate)
        (etalon_certificate_expiry_seconds or etalon_router_certificate_expiry_seconds
          or etalon_collection_certificate_expiry_seconds) > 0 < 7 * 86400
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'A {{ $labels.certificate }} certificate of {{ $labels.collection }} expires in {{ $value | humanizeDuration }}'
      description: It has not been renewed, or a pod has not loaded its successor. Check the Secure condition.
      runbook_url: docs/runbooks/EtalonCertificateExpiring.md
  - alert: EtalonCertificateExpired
    expr: |
      min by (namespace, collection, certificate)
        (etalon_certificate_expiry_seconds or etalon_router_certificate_expiry_seconds
          or etalon_collection_certificate_expiry_seconds) <= 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'A {{ $labels.certificate }} certificate of {{ $labels.collection }} has expired'
      description: New connections that use it fail. Check that the operator is running, and the Secure condition.
      runbook_url: docs/runbooks/EtalonCertificateExpired.md
  - alert: EtalonSecurityFilesInvalid
    expr: |
      max by (namespace, collection, replica, router) (etalon_security_files_invalid or etalon_router_security_files_invalid) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.replica }}{{ $labels.router }} cannot load its security files'
      description: The previous certificates and users stay in force, but the process cannot restart. Its log names the file.
      runbook_url: docs/runbooks/EtalonSecurityFilesInvalid.md

- name: etalon-backups
  rules:
  # The chart replaces the threshold with monitoring.backupMaxAgeSeconds.
  - alert: EtalonBackupTooOld
    expr: |
      time() - max by (namespace, collection) (etalon_backup_schedule_start_timestamp_seconds) > 93600
        unless time() - max by (namespace, collection) (etalon_backup_last_success_timestamp_seconds) <= 93600
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.collection }} has no recent backup'
      description: No backup has succeeded for 93600 seconds, although there is a schedule. Check status.backup.
      runbook_url: docs/runbooks/EtalonBackupTooOld.md
  # The range keeps these two firing while the operator restarts.
  - alert: EtalonBackupVerificationFailed
    expr: max by (namespace, collection) (max_over_time(etalon_backup_verification_failed[10m])) == 1
    labels: {severity: warning}
    annotations:
      summary: 'Backups of {{ $labels.collection }} have damaged files'
      description: A file was missing or changed when it was read back, so some backups may not restore. Check status.backup.verification.
      runbook_url: docs/runbooks/EtalonBackupVerificationFailed.md
  - alert: EtalonBackupRetentionFailed
    expr: max by (namespace, collection) (max_over_time(etalon_backup_retention_failed[10m])) == 1
    labels: {severity: warning}
    annotations:
      summary: 'Expired backups of {{ $labels.collection }} are not deleted'
      description: The last scheduled backup succeeded, but its retention failed, so the location keeps growing. Check status.backup.retention.
      runbook_url: docs/runbooks/EtalonBackupRetentionFailed.md
  # Without any report, the time counts from when the operator began to expect one.
  - alert: EtalonArchiveTooOld
    expr: |
      time() - (max by (namespace, collection) (etalon_archive_timestamp_seconds)
          or max by (namespace, collection) (etalon_archive_start_timestamp_seconds))
        > clamp_min(4 * max by (namespace, collection) (etalon_archive_interval_seconds), 300)
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: 'The changes of {{ $labels.collection }} have not been archived for {{ $value | humanizeDuration }}'
      description: A lost shard would lose them, and they cannot be restored to a time. Check the Archiving condition.
      runbook_url: docs/runbooks/EtalonArchiveTooOld.md
  # The archiver notices a new base only in its next interval.
  - alert: EtalonArchiveNoBase
    expr: |
      max by (namespace, collection) (etalon_archive_base_missing) == 1
        unless time() - max by (namespace, collection) (etalon_backup_last_success_timestamp_seconds)
          < 2 * max by (namespace, collection) (etalon_archive_interval_seconds)
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'The archived changes of {{ $labels.collection }} have no base'
      description: They cannot be restored until a backup succeeds. Check the Archiving condition.
      runbook_url: docs/runbooks/EtalonArchiveNoBase.md

- name: etalon-operator
  rules:
  - alert: EtalonOperatorDown
    expr: absent(etalon_operator_leader == 1)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: No Etalon operator is active
      description: Collections keep serving, but are not repaired, scaled or updated. Check the operator pods.
      runbook_url: docs/runbooks/EtalonOperatorDown.md
  - alert: EtalonOperatorFailing
    expr: |
      sum by (namespace) (rate(etalon_operator_reconciles_total{result="failed"}[10m]))
        / sum by (namespace) (rate(etalon_operator_reconciles_total[10m])) > 0.5
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Most reconciliations of the Etalon operator fail
      description: '{{ $value | humanizePercentage }} of reconciliations failed in the last 10 minutes. Check the operator logs.'
      runbook_url: docs/runbooks/EtalonOperatorFailing.md
  - alert: EtalonCollectionUnavailable
    expr: max by (namespace, collection, status) (etalon_collection_condition{type="Available", status!="True"}) == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'Part of {{ $labels.collection }} is not accepting writes'
      description: 'The Available condition is {{ $labels.status }}. Its message names the cause.'
      runbook_url: docs/runbooks/EtalonCollectionUnavailable.md
  - alert: EtalonCollectionStalled
    expr: max by (namespace, collection) (etalon_collection_condition{type="Stalled", status="True"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.collection }} needs manual intervention'
      description: The operator cannot reach the desired state by itself. The message of the Stalled condition says what to do.
      runbook_url: docs/runbooks/EtalonCollectionStalled.md
  - alert: EtalonReplicasNotSpread
    expr: max by (namespace, collection) (etalon_collection_condition{type="ReplicasSpread", status="False"}) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'One node or zone can stop a shard of {{ $labels.collection }}'
      description: The cluster has enough nodes or zones to avoid that. The message of the ReplicasSpread condition names the shards.
      runbook_url: docs/runbooks/EtalonReplicasNotSpread.md
