# Puts in plaintext, and with TLS on every hop and a user whose grants name the space.
kind: calls
peers: [etalon-secure]
seconds: 8
warmUpSeconds: 2
points:
- {outstanding: 512}
- {outstanding: 512, transport: pipe}
