version: 1
builder:
  configs:
    - platform: linux
      # The products, then the modules that they re-export. .ci/checks/docc builds the same list.
      documentation_targets:
        - Raft
        - RaftNodes
        - RaftActors
        - RaftApplication
        - RaftSimulation
        - RaftStorage
        - RaftTransport
        - RaftLifecycle
        - RaftMetrics
        - RaftTracing
        - RaftClient
        - RaftKeyValueModel
        - RaftKeyValue
        - RaftServer
        - RaftGroups
        - RaftProcess
        - RaftProtocol
        - RaftRouting
