// One import is enough for a program: nodes, certificates, Codable commands, and the logger that a node is given.
@_exported public import Logging
@_exported public import Raft
@_exported public import RaftApplication
@_exported public import RaftCodable
@_exported public import RaftEmbeddedNode
@_exported public import RaftGroups
@_exported public import RaftHosting
@_exported public import RaftRouting
@_exported public import RaftTransport
