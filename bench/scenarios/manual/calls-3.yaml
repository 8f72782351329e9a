# Short loads, for comparison with systems that have as many replicas.
kind: calls
peers: [etcd]
system: {replicas: 3}
keys: 20000
seconds: 2
warmUpSeconds: 0.5
points:
- {outstanding: 1, seconds: 1}
- {outstanding: 64}
- {outstanding: 64, gets: 1}
