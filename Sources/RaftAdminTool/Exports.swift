// Nearly every file uses `Failure` and `Console`.
@_exported public import RaftCommandLine
