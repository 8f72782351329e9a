# Cold reads, a new replica, a split and memory, all on one shard of 10 GB in 512 MiB.
kind: large
peers: [etalon-baseline, kvrocks]
system: {memoryBytes: 512Mi, diskMillis: 2}
dataBytes: 10G
recordBytes: 100
maxDiskBytes: 45G
seconds: 20
