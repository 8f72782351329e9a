# What steady gets and puts at a third of their maximum notice of a move with three replicas.
kind: reshard
peers: [etalon-baseline]
system: {shards: 2, replicas: 3}
to: 3
bucketBytes: 1000Ki
recordBytes: 1024
recordsPerKey: 100
randomOrder: true
writers: 16
getPercent: 50
steadyPercent: 33
secondsBefore: 60  # About as long as the move, so that both periods include checkpoints.
limitSeconds: 7200
