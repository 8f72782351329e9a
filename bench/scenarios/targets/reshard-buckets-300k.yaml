# 20,000 records in 300,000 buckets, most of which are empty.
kind: reshard
peers: false
system: {shards: 2, buckets: 300000, pace: Full}
to: 3
bucketBytes: 10
recordBytes: 150
randomOrder: true
writers: 16
