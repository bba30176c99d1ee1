// One import is enough for a program.
@_exported public import RaftEmbedding
