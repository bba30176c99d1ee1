// An application is a state machine.
@_exported public import Raft
