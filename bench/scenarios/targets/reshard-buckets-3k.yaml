# 20,000 records in 3,000 buckets: the reference for reshard-buckets-300k.
kind: reshard
peers: false
system: {shards: 2, buckets: 3000, pace: Full}
to: 3
bucketBytes: 1000
recordBytes: 150
randomOrder: true
writers: 16
