# Calls on data that fits in cache, against the last release.
# A release without the typed API takes all calls on Router.Pipe, so the first two points compare like with like.
kind: calls
peers: [etalon-baseline]
seconds: 10
warmUpSeconds: 2
points:
- {outstanding: 512, transport: pipe}
- {outstanding: 512, transport: pipe, gets: 1}
- {outstanding: 512}
- {outstanding: 512, gets: 1}
