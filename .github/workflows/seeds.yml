name: Fresh seeds

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulate:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container: swift:6.3-bookworm
    steps:
      - run: apt-get update && apt-get install -y git libssl-dev liblmdb-dev libprotobuf-c-dev pkg-config
      - uses: actions/checkout@v6
      - run: swift build -c release --static-swift-stdlib --product raft-simulate
      - run: .ci/campaigns/fresh-seeds 60

  restarts:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container: swift:6.3-bookworm
    steps:
      - run: apt-get update && apt-get install -y git libssl-dev liblmdb-dev libprotobuf-c-dev pkg-config openssl python3
      - uses: actions/checkout@v6
      - run: .ci/campaigns/restarts 60
