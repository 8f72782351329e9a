# A move of 400 MiB at full speed beside a light load, with a quarter of a core per storage.
kind: reshard
peers: [etalon-baseline]
system: {shards: 2, replicas: 3, cpuMillicores: 250, pace: Full}
to: 3
bucketBytes: 410Ki
recordBytes: 1024
recordsPerKey: 100
callsPerSecond: 20
