name: Kubernetes

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  rollouts:
    runs-on: ubuntu-24.04 # has Docker, kubectl and helm
    timeout-minutes: 75
    env:
      KUBECONFIG: /tmp/kubeconfig
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - name: Create a cluster
        run: |
          go install sigs.k8s.io/kind@v0.34.0 # It pins the node image: Kubernetes 1.38.
          kind create cluster --wait 5m
      - name: Build and load the images
        run: |
          make image kubetest-image
          kind load docker-image mqedge:latest mqedge-kubetest:latest
      - run: make test-kubernetes
