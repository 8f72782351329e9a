# The default number of buckets, and nearly the largest.
kind: discovery
buckets: [3000, 1000000]
