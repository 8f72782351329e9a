# Each kind of call on 100-byte records, with ten times as much data as memory, and then a mix for minutes.
kind: large
system: {memoryBytes: 512Mi}
dataBytes: 5Gi
recordBytes: 100
seconds: 20
steps: [verify]
points:
- {outstanding: 64, gets: 1}
- {outstanding: 64, scans: 1}
- {outstanding: 64, updates: 1}
- {outstanding: 512, puts: 1}
- {outstanding: 64, gets: 50, puts: 30, updates: 15, scans: 5, seconds: 180}
