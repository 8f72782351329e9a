# A move of 400 MiB at the default pace beside writers that never pause.
kind: reshard
peers: [etalon-baseline]
system: {shards: 2, replicas: 3}
to: 3
bucketBytes: 410Ki
recordBytes: 1024
recordsPerKey: 100
writers: 16
secondsBefore: 10
