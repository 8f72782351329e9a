# Rules for Prometheus, as they are: promtool and Prometheus read this file too. Codes are those of docs/reference/alerts.md.
groups:
- name: etalon-storages
  rules:
  - alert: EtalonShardNoLeader
    expr: max by (namespace, collection, shard) (etalon_leader or etalon_up == 0) == 0
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.shard }} of {{ $labels.collection }} has no leader'
      description: No replica of the shard leads it, so nothing can be written to its buckets.
      runbook_url: docs/runbooks/EtalonShardNoLeader.md
  - alert: EtalonBucketsInDoubt
    expr: |
      max by (namespace, collection, shard, code) (etalon_alert{code=~"DOUBLED_BUCKETS|LOST_BUCKETS|HELD_TRANSFER"}) == 1
      or max by (namespace, collection, code) (etalon_router_alert{code=~"DOUBLED_BUCKETS|LOST_BUCKETS|QUARANTINED_BUCKETS"}) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'Buckets of {{ $labels.collection }} have two owners, or none ({{ $labels.code }})'
      description: No rule settles whose copy counts, so nobody serves it until you decide.
      runbook_url: docs/runbooks/EtalonBucketsInDoubt.md
  - alert: EtalonStoreFailing
    expr: etalon_alert{code=~"DISK_FULL|STORE_FAILURE"} == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.replica }} refuses work: {{ $labels.code }}'
      description: The log or the store of the replica cannot write. While it leads, its shard takes no writes.
      runbook_url: docs/runbooks/EtalonStoreFailing.md
  - alert: EtalonStoreOverloaded
    expr: etalon_alert{code="STORE_OVERLOADED"} == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'The disk of {{ $labels.replica }} does not keep up with what is written'
      description: New writes are refused until it has caught up.
      runbook_url: docs/runbooks/EtalonStoreOverloaded.md
  - alert: EtalonStorageDown
    expr: etalon_up == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.replica }} does not answer its sidecar'
      description: The pod runs, the storage in it does not serve.
      runbook_url: docs/runbooks/EtalonStorageDown.md
  - alert: EtalonShardDegraded
    expr: |
      max by (namespace, collection, shard, code)
        (etalon_alert{code=~"UNREACHABLE_REPLICA|LOW_REDUNDANCY|UNREACHABLE_REPLICASET"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.shard }} of {{ $labels.collection }} misses replicas: {{ $labels.code }}'
      description: The leader hears nothing from some of its replicas. One more that fails may stop writes.
      runbook_url: docs/runbooks/EtalonShardDegraded.md
  - alert: EtalonReplicaBehind
    expr: |
      max by (namespace, collection, shard, replica, code)
        (etalon_alert{code=~"HIGH_REPLICATION_LAG|OUT_OF_SYNC|UNREACHABLE_MASTER|MISSING_MASTER"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.replica }} does not follow its leader: {{ $labels.code }}'
      description: Its data are old. It cannot take over.
      runbook_url: docs/runbooks/EtalonReplicaBehind.md
  - alert: EtalonShardNotFormed
    expr: max by (namespace, collection, shard, code) (etalon_alert{code=~"UNFORMED|COLLECTION_INCOMPLETE"}) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.shard }} of {{ $labels.collection }} is not complete: {{ $labels.code }}'
      description: Storages wait to be made part of their shard, or shards of their collection.
      runbook_url: docs/runbooks/EtalonShardNotFormed.md
  - alert: EtalonTopologyInvalid
    expr: |
      max by (namespace, collection, shard, code) (etalon_alert{code="INVALID_CFG"}) == 1
      or max by (namespace, collection, router, code) (etalon_router_alert{code=~"INVALID_CFG|NO_TOPOLOGY"}) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'A part of {{ $labels.collection }} has no valid topology: {{ $labels.code }}'
      description: Two topologies of one version were seen, or none could be loaded.
      runbook_url: docs/runbooks/EtalonTopologyInvalid.md

- name: etalon-buckets
  rules:
  - alert: EtalonTransferStuck
    expr: |
      max by (namespace, collection, shard, code)
        (etalon_alert{code=~"STUCK_TRANSFER|REBALANCER_SHARD_UNREACHABLE"}) == 1
      or max by (namespace, collection, code) (etalon_router_alert{code="STUCK_TRANSFER"}) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Buckets of {{ $labels.collection }} cannot move on: {{ $labels.code }}'
      description: A transfer waits for a shard that does not answer, or calls are refused since their bucket moves.
      runbook_url: docs/runbooks/EtalonTransferStuck.md
  - alert: EtalonReshardingStuck
    expr: |
      max by (namespace, collection) (etalon_reshard_remaining_buckets) > 0
      and time() - max by (namespace, collection) (etalon_reshard_last_progress_timestamp_seconds) > 900
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Resharding of {{ $labels.collection }} does not get on'
      description: '{{ $value }} moves are left, and none was done for 15 minutes.'
      runbook_url: docs/runbooks/EtalonReshardingStuck.md
  # Infinite is the disbalance of a shard that is being emptied: that is resharding.
  - alert: EtalonDisbalanceNotFalling
    expr: |
      max by (namespace, collection) (etalon_disbalance_ratio < Inf) > 0.05
      and max by (namespace, collection) (etalon_disbalance_ratio < Inf)
        >= max by (namespace, collection) (etalon_disbalance_ratio offset 30m < Inf)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'Shards of {{ $labels.collection }} stay {{ $value | humanizePercentage }} away from their share'
      description: The disbalance is no smaller than half an hour ago.
      runbook_url: docs/runbooks/EtalonDisbalanceNotFalling.md
  - alert: EtalonRebalancingImpossible
    expr: |
      max by (namespace, collection, code)
        (etalon_alert{code=~"ALL_WEIGHTS_ZERO|ALL_SHARDS_LOCKED|INVALID_REBALANCING"}) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: 'Buckets of {{ $labels.collection }} have nowhere to go: {{ $labels.code }}'
      description: Weights and locks of the shards leave the rebalancer no choice.
      runbook_url: docs/runbooks/EtalonRebalancingImpossible.md
  - alert: EtalonScaleDownBlocked
    expr: max by (namespace, collection, reason) (etalon_scale_down_blocked) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.collection }} keeps shards that should go: {{ $labels.reason }}'
      description: Fewer shards are wanted, and those that should go may not.
      runbook_url: docs/runbooks/EtalonScaleDownBlocked.md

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
      description: These are failures of the collection, not answers such as NOT_FOUND.
      runbook_url: docs/runbooks/EtalonRouterErrors.md
  - alert: EtalonRouterShardUnreachable
    expr: |
      max by (namespace, collection, router, code)
        (etalon_router_alert{code=~"MISSING_MASTER|UNREACHABLE_MASTER|UNREACHABLE_REPLICASET"}) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.router }} cannot reach the leader of a shard: {{ $labels.code }}'
      description: Its clients cannot write to that shard.
      runbook_url: docs/runbooks/EtalonRouterShardUnreachable.md
  - alert: EtalonRouterDegraded
    expr: |
      max by (namespace, collection, router, code) (etalon_router_alert{code=~
        "UNREACHABLE_REPLICA|HIGH_REPLICATION_LAG|SUBOPTIMAL_REPLICA|STALE_TOPOLOGY|FEED_INTERRUPTED|UNKNOWN_BUCKETS"}) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.router }} works with less than it should: {{ $labels.code }}'
      description: Calls succeed, some of them by detours.
      runbook_url: docs/runbooks/EtalonRouterDegraded.md

- name: etalon-operator
  rules:
  - alert: EtalonOperatorDown
    expr: absent(etalon_operator_leader == 1)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: No operator of Etalon works
      description: Collections serve, but nobody replaces, scales or updates them.
      runbook_url: docs/runbooks/EtalonOperatorDown.md
  - alert: EtalonOperatorFailing
    expr: |
      sum by (namespace) (rate(etalon_operator_reconciles_total{result="failed"}[10m]))
        / sum by (namespace) (rate(etalon_operator_reconciles_total[10m])) > 0.5
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Most of what the operator tries fails
      description: '{{ $value | humanizePercentage }} of its rounds failed in the last minutes.'
      runbook_url: docs/runbooks/EtalonOperatorFailing.md
  - alert: EtalonCollectionUnavailable
    expr: max by (namespace, collection, status) (etalon_collection_condition{type="Available", status!="True"}) == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'A part of {{ $labels.collection }} takes no writes'
      description: 'The condition Available is {{ $labels.status }}.'
      runbook_url: docs/runbooks/EtalonCollectionUnavailable.md
  - alert: EtalonCollectionStalled
    expr: max by (namespace, collection) (etalon_collection_condition{type="Stalled", status="True"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.collection }} waits for you'
      description: The operator cannot do what the spec says, and it will not by itself.
      runbook_url: docs/runbooks/EtalonCollectionStalled.md
