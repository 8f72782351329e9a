# The CPU time of a move of 400 MiB at full speed, with the compactions after it.
kind: reshard
peers: [etalon-baseline]
system: {shards: 2, replicas: 3, pace: Full}
to: 3
bucketBytes: 410Ki
recordBytes: 1024
recordsPerKey: 100
writers: 16
settleSeconds: 100
