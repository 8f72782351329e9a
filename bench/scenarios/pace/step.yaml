# During a move of 1,000 MiB, the load jumps from 20 calls/s to a third of the maximum.
kind: reshard
peers: false
system: {shards: 2, replicas: 3}
to: 3
bucketBytes: 1Mi
recordBytes: 1024
recordsPerKey: 100
writers: 16
secondsBefore: 5
getPercent: 50
steadyPercent: 33
callsPerSecond: 20
stepSeconds: 2
