# Cold reads with three replicas, where a stalled leader would lose an election.
kind: large
system: {replicas: 3, memoryBytes: 512Mi, diskMillis: 2}
dataBytes: 5Gi
recordBytes: 1024
seconds: 20
steps: [cold]
