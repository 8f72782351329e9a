# A quarter of reshard-3 at full speed, against peers with two asynchronous replicas per master.
kind: reshard
peers: [vshard-15, valkey]
system: {shards: 2, replicas: 3, useClient: true, pace: Full}
to: 3
bucketBytes: 100Ki
recordBytes: 1024
recordsPerKey: 10
writers: 16
