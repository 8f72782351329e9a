# As reshard-1kib with three replicas, against the last release.
kind: reshard
peers: [etalon-baseline]
system: {shards: 2, replicas: 3, pace: Full}
to: 3
bucketBytes: 1000Ki
recordBytes: 1024
recordsPerKey: 100
randomOrder: true
writers: 16
secondsBefore: 10
settleSeconds: 100
limitSeconds: 7200
