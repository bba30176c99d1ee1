// One import is enough for a program with hosts, actors and commands of its own.
@_exported public import ArgumentParser
@_exported public import RaftGroups
@_exported public import RaftNodes
@_exported public import RaftProcess
@_exported public import RaftRouting
@_exported public import RaftTransport
