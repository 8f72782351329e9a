# Three replicas against three members of etcd. etcd has only unary calls, so ours are measured both ways.
kind: calls
peers: [etcd]
system: {replicas: 3}
keys: 20000
seconds: 10
warmUpSeconds: 2
points:
- {outstanding: 512}
- {outstanding: 64}
- {outstanding: 64, transport: unary}
