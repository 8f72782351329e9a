# Backups of 10 GB in two shards, and a restore into three. It needs 35 GB of disk.
kind: backup
system: {shards: 2}
to: 3
dataBytes: 10G
recordBytes: 1024
writers: 16
seconds: 20
