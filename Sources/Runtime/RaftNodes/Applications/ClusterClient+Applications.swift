internal import RaftRouting

extension ClusterClient where Machine: Application, Machine.Output == CodedOutput<Machine.PlainOutput> {
    /// Replicates a command, and returns what `apply` has returned for it.
    @discardableResult
    public func write(
        _ command: Machine.Command, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Machine.PlainOutput {
        (try await write(command, timeout: timeout) as Machine.Output).value
    }
}
