name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90 # with an empty build cache
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build the previous release
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # root has its own
      - name: Run .ci/run as root, which namespaces and apt need
        run: sudo env "PATH=$PATH" .ci/run
