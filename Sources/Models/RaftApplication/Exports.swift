// An application is a `Codable` state machine.
@_exported public import Raft
