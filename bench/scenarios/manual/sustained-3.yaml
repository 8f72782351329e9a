# Puts that have outlasted the client libraries' request ID TTL, so that results expire as fast as they are added. Then gets.
kind: calls
peers: false
system: {replicas: 3}
requestTtlSeconds: 40
points:
- {outstanding: 512, warmUpSeconds: 45, seconds: 15}
- {outstanding: 512, gets: 1, seconds: 5}
