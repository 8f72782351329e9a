# Small records, where the cost per record dominates.
kind: reshard
peers: false
system: {shards: 2, useClient: true, pace: Full}
to: 3
bucketBytes: 100Ki
recordBytes: 100
recordsPerKey: 100
writers: 16
