internal import RaftTransport

/// Calls `completion` once, with a refusal or nil for each command of a batch, or with the error that fails the whole call.
typealias BatchCheck = @Sendable (_ completion: @escaping @Sendable (Result<[RPCStatus?], RaftError>) -> Void) -> Void

/// A last check of the commands of a call, which may have to read the state first. A host refuses with it what it has no
/// memory for.
///
/// It calls `completion` once, with a refusal or nil for each command, or with the error that fails the whole call.
package typealias CommandScreen<Machine: StateMachine> =
    @Sendable (
        _ commands: [Machine.Command], _ sessions: [SessionRequest?],
        _ completion: @escaping @Sendable (Result<[RPCStatus?], RaftError>) -> Void
    ) -> Void
