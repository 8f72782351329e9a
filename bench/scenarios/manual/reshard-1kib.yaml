# Half of reshard-3 at full speed and without replicas.
kind: reshard
peers: [vshard-15, valkey]
system: {shards: 2, useClient: true, pace: Full}
to: 3
bucketBytes: 200Ki
recordBytes: 1024
recordsPerKey: 10
writers: 16
