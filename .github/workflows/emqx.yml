# The release workflow does not call this one. Its result depends on images that others publish, so it does not hold back a tag.
name: EMQX

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "41 5 * * 1" # The newest version changes without a commit here.
  workflow_dispatch:

permissions:
  contents: read

jobs:
  official-image:
    runs-on: ubuntu-24.04 # has Docker
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        image: ["emqx/emqx:5.8.9", "emqx/emqx:latest"]
    env:
      IMAGE: ${{ matrix.image }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - run: docker pull "$IMAGE"
      - run: make test-emqx IMAGE="$IMAGE"
