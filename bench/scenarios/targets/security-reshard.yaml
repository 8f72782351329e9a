# From 2 shards to 3 under 16 writers, in plaintext and with security: about 200 MiB move.
kind: reshard
peers: [etalon-secure]
system: {shards: 2}
to: 3
bucketBytes: 200Ki
recordBytes: 1024
recordsPerKey: 10
writers: 16
secondsBefore: 2
