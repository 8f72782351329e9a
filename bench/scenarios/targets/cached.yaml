# Calls on data that fits in cache, against the last release.
kind: calls
peers: [etalon-baseline]
seconds: 10
warmUpSeconds: 2
points:
- {outstanding: 512}
- {outstanding: 512, gets: 1}
