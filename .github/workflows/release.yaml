# Builds and scans the files of a release. A version tag also pushes the images and charts and drafts a release; a manual run does not.
name: release
on:
  workflow_dispatch:
  push: {tags: ['v*']}
permissions: {contents: read}
jobs:
  portable:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
    - uses: actions/checkout@v7
    - if: github.ref_type == 'tag'
      run: scripts/release version "$GITHUB_REF_NAME"
    # scripts/release installs Python, Java, Maven and Node.js with it.
    - run: docker run --rm --entrypoint cat mambaorg/micromamba:2 /bin/micromamba | sudo install /dev/stdin /usr/local/bin/micromamba
    - run: scripts/release portable build/dist
    - uses: actions/upload-artifact@v7
      with: {name: portable, path: build/dist, if-no-files-found: error}
  native:
    needs: portable
    strategy:
      matrix:
        include:
        - {architecture: amd64, runner: ubuntu-24.04}
        - {architecture: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    # Debian 12 with micromamba, with which ./run installs the compilers.
    container: {image: 'mambaorg/micromamba:2-debian12', options: --init --user root}
    timeout-minutes: 120
    steps:
    - uses: actions/checkout@v7
    # The images take their libraries from this container.
    - run: apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y -q
    # The demo verifies the programs that are released.
    - run: ./run --once
    - run: scripts/release native build/dist
    - uses: actions/upload-artifact@v7
      with: {name: '${{ matrix.architecture }}', path: build/dist, if-no-files-found: error}
  scan:
    needs: native
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
    - uses: actions/checkout@v7
    - uses: actions/download-artifact@v8
      with: {path: build/dist, merge-multiple: true}
    - run: |
        GOBIN=$RUNNER_TEMP/bin go install github.com/anchore/grype/cmd/grype@v0.110.0
        echo "$RUNNER_TEMP/bin" >>"$GITHUB_PATH"
    - run: scripts/release scan build/dist
  # This does not wait for the scan, because a person must judge whether a finding affects Etalon.
  publish:
    if: github.event_name == 'push'
    needs: native
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: {contents: write, packages: write}
    steps:
    - uses: actions/checkout@v7
    - uses: actions/download-artifact@v8
      with: {path: build/dist, merge-multiple: true}
    - run: scripts/release checksums build/dist
    - run: |
        GOBIN=$RUNNER_TEMP/bin go install github.com/google/go-containerregistry/cmd/crane@v0.20.7
        echo "$RUNNER_TEMP/bin" >>"$GITHUB_PATH"
    - env: {GH_TOKEN: '${{ github.token }}'}
      run: |
        crane auth login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
        helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
        prefix=ghcr.io/${GITHUB_REPOSITORY,,}
        scripts/release push build/dist "$prefix"
        gh release create "$GITHUB_REF_NAME" build/dist/* --draft --verify-tag --title "Etalon $(scripts/release version)" \
          --notes "Read CHANGELOG.md before upgrading. Install the operator's chart with \`--set imagePrefix=$prefix/\`."
