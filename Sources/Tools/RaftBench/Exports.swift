// Nearly every file uses `Failure` or `LatencyHistogram`.
@_exported public import RaftAdminTool
