# The archive of changes of two shards, and a restore to a point into three.
kind: backup
system: {shards: 2, useClient: true}
to: 3
dataBytes: 1G
recordBytes: 1024
steps: [restore, archive]
seconds: 15
