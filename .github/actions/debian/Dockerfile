# Debian 12 with Go, kind, micromamba and the Docker client. ./test installs everything else.
FROM golang:1.27-bookworm
COPY --from=docker:28-cli /usr/local/bin/docker /usr/local/bin/
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN go install sigs.k8s.io/kind@v0.30.0
# The checkout belongs to the runner's user, and the tests run as root.
RUN git config --system --add safe.directory '*'
