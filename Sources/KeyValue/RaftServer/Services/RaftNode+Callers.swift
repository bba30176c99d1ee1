internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension RaftNode<KeyValueMachine> {
    /// False only if the cluster is known to use an older version of the commands. While a node does not know, the newer
    /// command fails and its client repeats the call. So a cluster that has just begun never gets the older one.
    func mayPropose(version: UInt32) -> Bool { refusal(ofVersion: version)?.code != .unsupportedByMembers }

    /// Proposes a command of the node itself, to which permissions do not apply.
    func proposeOwn(
        _ command: KeyValueCommand, _ published: PublishedState, options: ProposalOptions = ProposalOptions(),
        completion: @escaping @Sendable (Result<Void, RaftError>) -> Void = { _ in }
    ) {
        let options = options.taking(.urgent)
        propose(published.needsCallers ? command.by(.member) : command, options: options) { [self] result in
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
            let logged =
                mayPropose(version: KeyValueCommand.versionOfConfinement) ? change.inVersion5 : change.inVersion4
            propose(KeyValueCommand(.changeAccess(logged)).by(.member), options: options.taking(.urgent)) { result in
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
