# From 2 shards to 3 with three replicas each.
kind: reshard
peers: false
system: {shards: 2, replicas: 3, useClient: true}
to: 3
bucketBytes: 400Ki
recordBytes: 1024
recordsPerKey: 10
writers: 16
