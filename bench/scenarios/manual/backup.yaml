# Backups of two shards, and a restore into three.
kind: backup
system: {shards: 2, useClient: true}
to: 3
dataBytes: 1G
recordBytes: 1024
steps: [s3, s3-verify, restore, verify, inserts, changes, writers]
writers: 16
seconds: 4
