// An application is a `Codable` state machine.
@_exported public import Raft
@_exported public import RaftCodable
