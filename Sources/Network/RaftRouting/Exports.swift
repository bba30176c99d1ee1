// The results of administrative calls.
@_exported public import RaftProtocol
