// The settings for backups are those of every hosted node.
@_exported public import RaftProcess
