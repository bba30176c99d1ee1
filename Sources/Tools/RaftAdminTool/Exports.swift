// Nearly every command needs all of these.
@_exported public import ArgumentParser
@_exported public import Raft
@_exported public import RaftCommandLine
@_exported public import RaftRouting
@_exported public import RaftTransport
