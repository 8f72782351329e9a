# Backups and exports of the same records in 100 times the buckets.
kind: backup-buckets
system: {shards: 2, buckets: 3000}
manyBuckets: 300000
keys: 20000
