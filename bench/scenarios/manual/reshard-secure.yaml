# As reshard-1kib, with and without spec.security.
kind: reshard
peers: [etalon-secure]
system: {shards: 2, useClient: true, pace: Full}
to: 3
bucketBytes: 200Ki
recordBytes: 1024
recordsPerKey: 10
writers: 16
