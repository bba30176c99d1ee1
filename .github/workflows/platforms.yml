name: Platforms

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      # `raft-chaos damage` mounts disks.
      options: --init --privileged
    env:
      RAFT_NO_SKIPS: 1
    steps:
      - run: apt-get update && apt-get install -y curl git iproute2 libzstd1 perl procps python3 xz-utils
      - uses: actions/checkout@v6
      - run: git config --global --add safe.directory '*'
      - run: .ci/run cluster tests
      # Emulation shows neither the processor's memory order nor the optimized build.
      - run: .ci/run optimized
      - run: RAFT_RELEASE_BUILD=.build-release .ci/package

  macos:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - name: Select the newest Xcode 26, which has Swift 6.2.3 or later
        run: sudo xcode-select --switch "$(printf '%s\n' /Applications/Xcode_26*.app | sort -V | tail -n 1)"
      - run: brew install pkgconf openssl@3 protobuf-c lmdb sqlite
      - run: ulimit -n 10240 && swift test
        env:
          RAFT_TEST_TARGETS: RaftPlatformTests,RaftTests,PaperTests,RaftStorageTests,CodingTests,RaftApplicationTests,RaftSimulationTests,RaftTransportTests,RaftClientTests,RaftKeyValueTests,RuntimeTests,ExamplesTests
      - run: swift build --product raft
      - run: .ci/checks/dev-cluster .build/debug/raft

  image:
    strategy:
      fail-fast: false
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - run: docker build -t swift-raft -f Deploy/Docker/Dockerfile .
      - run: docker run --rm -i --entrypoint bash swift-raft -s /usr/bin/raft <.ci/checks/dev-cluster
