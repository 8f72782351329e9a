# `./test long kind` with Docker and kind's official node image.
name: kind
on:
  workflow_dispatch:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
  e2e:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
    - uses: actions/checkout@v7
    - uses: ./.github/actions/debian
      with: {part: long, name: kind, provider: kind}
