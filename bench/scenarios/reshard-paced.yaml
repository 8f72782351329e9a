# As reshard.yaml, with a limit for the moves: what writers gain when buckets take their time.
kind: reshard
peers: false
system: {shards: 2, maxTransferBytesPerSecond: 12Mi}
to: 3
bucketBytes: 100Ki
recordBytes: 1024
writers: 16
