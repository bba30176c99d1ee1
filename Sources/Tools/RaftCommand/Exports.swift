// Nearly every file uses `Failure`, `Console` and `ClientOptions`.
@_exported public import RaftAdminTool
