# Backups of 10 GB in two shards, and a restore into three. It needs 35 GB of disk.
kind: backup
system: {shards: 2}
to: 3
dataBytes: 10G
recordBytes: 1024
steps: [tar, s3, restore, verify, incremental, inserts, changes, writers]
writers: 16
seconds: 20
