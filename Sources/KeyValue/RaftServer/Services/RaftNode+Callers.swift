internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension RaftNode<KeyValueMachine> {
    /// Proposes a command of the node itself, to which permissions do not apply.
    func proposeOwn(
        _ command: KeyValueCommand, _ published: PublishedState, options: ProposalOptions = ProposalOptions(),
        completion: @escaping @Sendable (Result<Void, RaftError>) -> Void = { _ in }
    ) {
        propose(published.isEnforced ? command.by(.member) : command, options: options) { [self] result in
            guard case .success(let output) = result, StoreOutput(output).lacksCaller else {
                return completion(result.map { _ in })
            }
            propose(command.by(.member), options: options) { completion($0.map { _ in }) }
        }
    }

    /// Changes the permissions for an administrator, at this node or at the leader.
    ///
    /// - Parameter completion: gets the revision of the command, or the reason why the rules refuse the change.
    func changeAccess(
        _ change: AccessChange, by principal: Principal, options: ProposalOptions, _ audit: AuditLog?,
        completion: @escaping @Sendable (Result<UInt64, RaftError>) -> Void
    ) {
        audit.begin(.permissions, by: principal, "\(change)") { [self] audited in
            propose(KeyValueCommand(.changeAccess(change)).by(.member), options: options) { result in
                let result = result.flatMap { output -> Result<UInt64, RaftError> in
                    guard let reason = StoreOutput(output).refusal else { return .success(output.reply?.entry ?? 0) }
                    return .failure(RaftError(.invalidConfiguration, reason.encoded, cause: reason))
                }
                audited?.end(failure: result.failure)
                completion(result)
            }
        }
    }
}

extension StateReader {
    /// What a client may do in this state; nil for everything.
    func rights(of principal: Principal) -> KeyRights? { policy.rights(of: principal.name) }
}
