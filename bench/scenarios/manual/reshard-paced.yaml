# As reshard-1kib, with a limit on the rate of each source.
kind: reshard
peers: false
system: {shards: 2, maxTransferBytesPerSecond: 8Mi, useClient: true}
to: 3
bucketBytes: 200Ki
recordBytes: 1024
recordsPerKey: 10
writers: 16
