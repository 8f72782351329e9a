# Three replicas against peers with two asynchronous replicas per master.
# Only 195 MiB move, because the peers hold all three copies in memory.
kind: reshard
peers: [vshard-15, redis, valkey]
system: {shards: 2, replicas: 3, pace: Full}
to: 3
bucketBytes: 200Ki
recordBytes: 100
recordsPerKey: 100
randomOrder: true
writers: 16
secondsBefore: 10
limitSeconds: 7200
