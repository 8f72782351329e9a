# As reshard-3, beside a light load.
kind: reshard
peers: false
system: {shards: 2, replicas: 3, useClient: true}
to: 3
bucketBytes: 400Ki
recordBytes: 1024
recordsPerKey: 10
callsPerSecond: 20
