# From 2 shards to 3 under 16 writers: just over 1 GB of 1 KiB records moves.
kind: reshard
peers: [etalon-baseline, vshard, vshard-15, redis, valkey]
system: {shards: 2, pace: Full}
to: 3
bucketBytes: 1000Ki
recordBytes: 1024
recordsPerKey: 100
randomOrder: true
writers: 16
secondsBefore: 10
limitSeconds: 7200
