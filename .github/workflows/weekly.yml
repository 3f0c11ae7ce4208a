# What takes too long for each change. The release workflow does not call this one, so it does not hold back a tag.
name: Weekly

on:
  schedule:
    - cron: "23 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # A newcomer has the current release of Go, no optional tools, and no root.
  without-tools:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      - run: .ci/without-tools make test

  simulations:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      - run: make simulate

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 320 # GitHub allows 360.
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      # About 120 targets take two and a half hours. The step has its own limit, so that the inputs are also kept if it is reached.
      - run: make fuzz FUZZ_TIME=1m
        timeout-minutes: 300
      - name: Collect the failing inputs, with their paths in the repository
        if: failure()
        run: |
          mkdir "$RUNNER_TEMP/inputs"
          git ls-files -z --others -- '*/testdata/fuzz/*' | xargs -0 -r cp --parents -t "$RUNNER_TEMP/inputs"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failing-inputs
          path: ${{ runner.temp }}/inputs
