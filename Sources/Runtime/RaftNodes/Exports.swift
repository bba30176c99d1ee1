// One import is enough for a program. Of the modules beneath this one it shows only what a node and its clients need, so
// that names such as `Method` and `Role` stay free.
@_exported public import Logging
@_exported public import Raft
@_exported public import RaftApplication

@_exported public import struct ArgumentParser.Argument
@_exported public import protocol ArgumentParser.AsyncParsableCommand
@_exported public import struct ArgumentParser.CommandConfiguration
@_exported public import struct ArgumentParser.ExitCode
@_exported public import struct ArgumentParser.Flag
@_exported public import struct ArgumentParser.Option
@_exported public import struct ArgumentParser.OptionGroup
@_exported public import protocol ArgumentParser.ParsableCommand
@_exported public import struct ArgumentParser.ValidationError
@_exported public import struct RaftProcess.BackupSettings
@_exported public import enum RaftProcess.MetricsPort
@_exported public import struct RaftProcess.ProcessOptions
@_exported public import struct RaftRouting.AdminClient
@_exported public import protocol RaftRouting.ClusterAdministration
@_exported public import struct RaftRouting.RaftClientError
@_exported public import struct RaftRouting.RaftClientOptions
@_exported public import func RaftRouting.withAdminClient
@_exported public import struct RaftTransport.IdentityFile
@_exported public import struct RaftTransport.PeerListener
@_exported public import enum RaftTransport.RevocationPolicy
@_exported public import struct RaftTransport.TLSFiles
@_exported public import struct RaftTransport.TransportLimits
