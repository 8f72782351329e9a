module etalon.dev/e2e

go 1.24

require github.com/anishathalye/porcupine v1.3.1

require github.com/grafana/grafana-foundation-sdk/go v0.0.22
