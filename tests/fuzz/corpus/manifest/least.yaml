apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata: {name: orders}
spec:
  version: 0.1.0
  shardBy: {field: customer_id, type: Int64, hash: Murmur3}
  shardNum: 3
