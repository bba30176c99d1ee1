internal import Raft

/// The failure of an attempt in which a call to the cluster had to wait for a rollout or a quarantine. It uses up no attempt.
struct ExcusedFailure: Error, CustomStringConvertible {
    let description: String

    /// Runs an effect's handler, which may wrap the error of such a call or replace it.
    static func marking(_ handler: () async throws -> Void) async throws {
        let hasWaited = Locked(false)
        do { try await WaitingCalls.$hasOccurred.withValue(hasWaited, operation: handler) } catch {
            guard hasWaited.withLock({ $0 }), !(error is CancellationError) else { throw error }
            throw ExcusedFailure(description: "\(error)")
        }
    }
}
