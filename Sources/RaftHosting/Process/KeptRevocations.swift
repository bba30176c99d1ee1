internal import Logging
internal import Raft
internal import RaftProtocol
internal import RaftStorage
internal import RaftTransport

/// Writes the revocation lists that a process learns into its data directory.
final class KeptRevocations: Sendable {
    private struct State {
        var saved: [UInt8]?
        var lastFailure: String?
        var isStopped = false
    }

    let exchange: RevocationExchange
    private let file: RevocationFile
    private let logger: Logger
    private let state = Locked(State())

    init(_ exchange: RevocationExchange, in directory: String, logger: Logger) {
        (self.exchange, file, self.logger) = (exchange, RevocationFile(in: directory), logger)
    }

    /// Blocks for the disk, if anything has changed.
    @discardableResult
    func save() -> RaftError? {
        state.withLock { state in
            guard !state.isStopped else { return RaftError(.stopped, "the process is stopping") }
            let lists = exchange.lists
            do throws(RaftError) {
                let isSaved = state.saved.map { $0 == lists } ?? file.holds(lists)
                if !lists.isEmpty, !isSaved { try file.write(lists) }
                (state.saved, state.lastFailure) = (lists, nil)
                return nil
            } catch {
                if state.lastFailure != error.message {
                    logger.warning("the next start may lack revocations: \(error.message)")
                }
                state.lastFailure = error.message
                return error
            }
        }
    }

    /// No file is touched afterwards.
    func stop() { state.withLock { $0.isStopped = true } }
}

extension SharedServices {
    /// Lets clients wait until this process has the lists of the others: it may have been away for a long time.
    package func releaseClients(afterHearing otherCount: Int) {
        revocations.exchange.awaitLists(of: otherCount, on: loop.eventLoop) { [weak server] in server?.releaseClients()
        }
    }

    func addRevocations(_ call: ServerCall, _ request: AddRevocationsRequest) {
        audit.serve(call, .certificates, "add revocation lists") { [self] call in
            preparation.post(
                Block { [self] in
                    guard let dropped = revocations.exchange.learn(request.lists, from: call.principal) else {
                        return call.fail(
                            RPCStatus(refusing: "none of the authorities in its CA file has signed the list"))
                    }
                    if let error = revocations.save() {
                        return call.fail(RPCStatus(refusing: "it uses the list, but cannot store it: \(error.message)"))
                    }
                    guard !revocations.exchange.hasLeftOut(request.lists) else {
                        return call.fail(
                            RPCStatus(
                                refusing: "the list is too long to keep and pass on; copy it to each member's --crl"))
                    }
                    let response = ReloadCertificatesResponse(
                        certificates: certificateStatus, droppedCount: UInt64(dropped.count))
                    call.respond(response.encoded())
                })
        }
    }
}
