# As reshard-light, at full speed.
kind: reshard
peers: false
system: {shards: 2, replicas: 3, useClient: true, pace: Full}
to: 3
bucketBytes: 400Ki
recordBytes: 1024
recordsPerKey: 10
callsPerSecond: 20
