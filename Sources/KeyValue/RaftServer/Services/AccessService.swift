internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

/// Implements the methods of Protos/admin.proto for permissions.
struct AccessService: Sendable {
    let node: RaftNode<KeyValueMachine>
    let audit: AuditLog
    let isWitness: Bool

    var table: ServiceTable {
        var table = ServiceTable()
        table.register(ClientMethods.readAccess) { call in
            guard !isWitness else { return call.fail(Witness.refusal(of: node)) }
            node.readState(.linearizable, timeout: call.timeout ?? ClientReads.longestRead) { machine in
                call.respond(ReadAccessResponse(machine.published.policy.rules).encoded())
            } failure: {
                call.fail(RPCStatus($0))
            }
        }
        table.register(ClientMethods.changeAccess) { call in
            do throws(RPCStatus) {
                let change = try ChangeAccessRequest(decoding: call.request).change
                node.changeAccess(change, by: call.principal, options: ProposalOptions(timeout: call.timeout), audit) {
                    if let error = $0.failure { call.fail(RPCStatus(error)) } else { call.respond([]) }
                }
            } catch {
                call.fail(error)
            }
        }
        return table
    }
}
