// One import is enough for a program. Of the modules beneath this one it shows only what a plain state machine needs, so
// that names such as `Method` and `Role` stay free.
@_exported public import Logging
@_exported public import Raft
@_exported public import RaftCodable

@_exported public import struct ArgumentParser.Argument
@_exported public import protocol ArgumentParser.AsyncParsableCommand
@_exported public import struct ArgumentParser.CommandConfiguration
@_exported public import struct ArgumentParser.ExitCode
@_exported public import struct ArgumentParser.Flag
@_exported public import struct ArgumentParser.Option
@_exported public import struct ArgumentParser.OptionGroup
@_exported public import protocol ArgumentParser.ParsableCommand
@_exported public import struct ArgumentParser.ValidationError
@_exported public import struct RaftEmbeddedNode.ClientRules
@_exported public import class RaftEmbeddedNode.ClusterClient
@_exported public import struct RaftEmbeddedNode.InitialMembers
@_exported public import struct RaftEmbeddedNode.NodeOptions
@_exported public import class RaftEmbeddedNode.RaftNodeService
@_exported public import struct RaftEmbeddedNode.RaftReplay
@_exported public import func RaftEmbeddedNode.replayRaftDirectory
@_exported public import func RaftEmbeddedNode.withClusterClient
@_exported public import func RaftEmbeddedNode.withRaftNode
@_exported public import struct RaftHosting.BackupSettings
@_exported public import struct RaftRouting.RaftClientError
@_exported public import struct RaftTransport.IdentityFile
@_exported public import struct RaftTransport.PeerListener
@_exported public import struct RaftTransport.Principal
@_exported public import enum RaftTransport.RevocationPolicy
@_exported public import struct RaftTransport.TLSFiles
@_exported public import struct RaftTransport.TransportLimits
