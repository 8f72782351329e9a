# Puts when they have gone on for longer than a request ID lives: results expire as fast as they come, and compactions never end.
kind: calls
peers: false
seconds: 20
warmUpSeconds: 65
points:
- {outstanding: 512}
