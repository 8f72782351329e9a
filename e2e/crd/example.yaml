# Every field of a ShardedCollection, each with a value of its own.
apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata:
  name: orders
  annotations: {etalon.dev/adopt: 8f3c2a9d11e04b57}
spec:
  version: 0.4.0
  maxFormat: 2
  shardNum: 3
  bucketCount: 3000
  shardBy: {field: customer_id, type: Int64, hash: Murmur3}
  replicasPerShard: 3
  spaces: [{name: orders}, {name: accounts}, {name: carts, state: Dropped}]
  dropGraceSeconds: 600
  changes: {retentionSeconds: 7200, maxBytesPerShard: 3Gi, consumers: [search-index], retiredShardSeconds: 300}
  shards:
  - {name: shard-0, weight: 150, policy: Balanced}
  rebalancing:
    mode: Manual
    shard: shard-1
    maxFreezeMilliseconds: 5
    disbalanceThresholdPercent: 0.5
    maxSendingPerShard: 4
    maxReceivingPerShard: 16
    maxTransferBytesPerSecond: 1.5Gi
    pace: Full
    balanceBy: Bytes
  resharding: {strategy: Weights}
  scaleDown: {policy: Forbid}
  paused: true
  storage:
    image: registry.example/etalon-storage@sha256:0000000000000000000000000000000000000000000000000000000000000000
    dataVolumeClaim: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
    volumeRetention: {whenScaled: Retain, whenDeleted: Delete}
    antiAffinity: Preferred
    memoryBudget: 1536Mi
    diskReserve: 1Gi
    electionTimeoutMilliseconds: 2000
    syncTimeoutMilliseconds: 5000
    resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 2Gi, hugepages-2Mi: 0}}
    pod:
      labels: {team: shop}
      annotations: {example.com/note: "yes"}
      nodeSelector: {disk: ssd}
      tolerations: [{key: disk, operator: Equal, value: ssd, effect: NoExecute, tolerationSeconds: 60}]
      affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}}}
      priorityClassName: high
      imagePullSecrets: [{name: registry}]
      securityContext: {runAsUser: 1000, runAsGroup: 1001, fsGroup: 1002, supplementalGroups: [1003]}
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: DoNotSchedule}]
      volumes: [{name: scratch, emptyDir: {}}]
      volumeMounts: [{name: scratch, mountPath: /scratch}]
      serviceAccountName: storage
      env: [{name: A, value: b}, {name: HOST, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]
  router:
    replicas: 2
    autoscaled: true
    image: registry.example/etalon-router:0.4.0
    resources: {requests: {cpu: 1}}
    pod: {labels: {team: shop}}
    configUpdate: Live
    service: {type: LoadBalancer, annotations: {example.com/internal: "true"}}
  sidecar: {image: registry.example/etalon-sidecar:0.4.0, resources: {limits: {memory: 32Mi}}}
  zones:
    topologyKey: topology.kubernetes.io/zone
    leader: a
    distances: [{from: a, to: b, distance: 10}]
  functionsConfigMapRef: {name: orders-functions}
