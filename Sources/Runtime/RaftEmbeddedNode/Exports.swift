// RaftEmbedding shows all of these to programs, and RaftNodes the part that a plain state machine needs.
@_exported public import Logging
@_exported public import Raft
@_exported public import RaftCodable
@_exported public import RaftHosting
@_exported public import RaftRouting
@_exported public import RaftTransport
