# Cold reads against Kvrocks. Records of 1 KiB make it much quicker to fill than the large scenario.
kind: large
peers: [kvrocks]
system: {memoryBytes: 512Mi, diskMillis: 2}
dataBytes: 5Gi
recordBytes: 1024
seconds: 10
steps: [cold]
