name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    # A virtual machine, because the nodes of the tests are containers themselves.
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests build the last release from the history
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache: false # the tests use root's caches
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Install the keys with which debootstrap verifies Debian
        run: sudo apt-get update -qq && sudo apt-get install -y -qq debian-archive-keyring
      - name: Run the tests and the linters
        run: sudo env "PATH=$PATH" .ci/run
