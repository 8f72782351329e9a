# One shard with three times as much data as memory.
kind: large
system: {memoryBytes: 384Mi, diskMillis: 2, useClient: true}
dataBytes: 1200M
recordBytes: 100
seconds: 4
steps: [cold, replica, split, verify]
