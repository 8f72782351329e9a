---
apiVersion: v1
kind: ConfigMap
metadata: {name: other}
---
apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata:
  name: orders
  namespace: shop
  labels: {team: x}
  annotations: {etalon.dev/adopt: 00ab, other: thing}
spec:
  version: 0.1.0
  shardNum: 4
  bucketCount: 1024
  shardBy: {field: id, type: String, hash: VshardCrc32c}
  replicasPerShard: 5
  spaces: [{name: orders}, {name: accounts}]
  shards:
  - {name: shard-0, weight: 150, policy: Balanced}
  - {name: shard-1, weight: 0}
  - {name: shard-2, policy: Locked}
  - {name: shard-3, policy: Draining}
  rebalancing:
    mode: Manual
    shard: shard-1
    maxFreezeMilliseconds: 7
    disbalanceThresholdPercent: 2.5
    maxSendingPerShard: 3
    maxReceivingPerShard: 9
    maxTransferBytesPerSecond: 1Gi
  resharding: {strategy: Split}
  scaleDown: {policy: Forbid}
  paused: true
  storage:
    image: x
    dataVolumeClaim: {storageClassName: fast}
    volumeRetention: {whenScaled: Retain}
    resources: {}
    pod: {labels: {}}
  router: {replicas: 5, image: "", resources: {}, pod: {}, configUpdate: Live, service: {type: ClusterIP}}
  sidecar: {image: "", resources: {}}
  zones:
    topologyKey: topology.kubernetes.io/zone
    leader: a
    distances: [{from: a, to: b, distance: 10}]
    assignments:
    - {node: local, zone: a, replicas: [orders-shard-0-0, orders-router-0]}
    - {zone: b, replicas: [orders-shard-0-1]}
  functionsConfigMapRef: {name: f}
status: {anything: [1]}
