name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      long:
        description: Also run the stages that a release runs
        type: boolean

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # One job, because the stages share their builds.
  stages:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.long && 300 || 90 }}
    container:
      image: swift:6.3-bookworm
      # The package is installed in namespaces of its own, and `raft-chaos damage` mounts disks.
      options: --init --privileged
    env:
      # A step that lacks a program or a privilege fails.
      RAFT_NO_SKIPS: 1
    steps:
      - run: apt-get update && apt-get install -y curl git iproute2 libzstd1 perl procps python3 python3-pip xz-utils
      - name: Install micromamba, which fetches Kubernetes
        if: inputs.long
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/checkout@v6
        with:
          # The upgrade builds the last release.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: actions/cache@v5
        if: inputs.long
        with:
          path: ~/.cache/swift-raft
          key: released-programs-${{ hashFiles('Tests/Data/Compatibility/releases.txt') }}
      - run: .ci/run lint
      - run: .ci/run cluster
      - run: .ci/run tests
      - run: .ci/run interface
      - run: .ci/run processes
      - if: inputs.long
        run: .ci/run release
