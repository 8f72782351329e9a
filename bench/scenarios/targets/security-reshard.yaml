# The load of reshard-1kib, in plaintext and with security: just over 1 GB moves.
kind: reshard
peers: [etalon-secure]
system: {shards: 2, pace: Full}
to: 3
bucketBytes: 1000Ki
recordBytes: 1024
recordsPerKey: 100
randomOrder: true
writers: 16
secondsBefore: 10
