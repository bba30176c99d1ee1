// Nearly every file uses `Failure` and `Console`, and several the load of `raft bench`.
@_exported public import RaftBench
