# The calls that matter most, with three replicas a shard: of the peers only etcd replicates as we do.
kind: calls
peers: [etcd]
system: {replicas: 3}
seconds: 2
warmUpSeconds: 0.5
points:
- {outstanding: 1}
- {outstanding: 64}
- {outstanding: 512}
- {outstanding: 64, gets: 1}
- {outstanding: 512, gets: 1}
