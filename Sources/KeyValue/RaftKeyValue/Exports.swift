// The state machine and its clients share these types for keys, ranges and transactions. Clients do not link the state
// machine.
@_exported public import RaftKeyValueModel
