# A move of 400 MiB at the default pace beside a light load, with a round trip as between zones.
kind: reshard
peers: [etalon-baseline]
system: {shards: 2, replicas: 3, roundTripMillis: 2}
to: 3
bucketBytes: 410Ki
recordBytes: 1024
recordsPerKey: 100
callsPerSecond: 20
