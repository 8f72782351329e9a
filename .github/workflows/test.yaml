# Everything that `./test` runs, and in further jobs what it leaves out to save time.
name: test
on:
  workflow_dispatch:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
    - uses: actions/checkout@v7
      with: {fetch-depth: 0}  # The linters find new files in the history.
    - uses: ./.github/actions/debian
      with: {part: all}
  further:
    strategy:
      fail-fast: false
      matrix:
        script: [sanitizers, variants]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
    - uses: actions/checkout@v7
    - uses: ./.github/actions/debian
      with: {part: long, name: '${{ matrix.script }}'}
