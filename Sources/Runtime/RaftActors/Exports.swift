// One import is enough for a program with commands of its own.
@_exported public import ArgumentParser
@_exported public import RaftNodes
@_exported public import RaftRuntime
