internal import Logging
internal import Raft
internal import RaftProtocol
package import RaftStorage
internal import RaftTransport

/// Writes the revocations that a process learns into its data directory.
final class KeptRevocations: Sendable {
    private struct State {
        var savedLists: [UInt8]?
        var savedSerials: RevokedSerials?
        var lastFailure: String?
        var isStopped = false
    }

    let exchange: RevocationExchange
    private let listFile: RevocationFile
    private let serialFile: RevocationFile
    private let logger: Logger
    private let state = Locked(State())
    /// What `raft snapshot save` is reading in pieces.
    private let download = Locked<[UInt8]>([])

    init(_ exchange: RevocationExchange, in directory: String, logger: Logger) {
        self.exchange = exchange
        self.logger = logger
        listFile = RevocationFile(.lists, in: directory)
        serialFile = RevocationFile(.serials, in: directory)
    }

    /// Blocks for the disk, if anything has changed.
    @discardableResult
    func save() -> RaftError? {
        state.withLock { state in
            guard !state.isStopped else { return RaftError(.stopped, "the process is stopping") }
            do throws(RaftError) {
                try saveLists(&state)
                try saveSerials(&state)
                state.lastFailure = nil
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

    private func saveLists(_ state: inout State) throws(RaftError) {
        let lists = exchange.own.lists
        let isSaved = state.savedLists.map { $0 == lists } ?? listFile.holds(lists)
        if !lists.isEmpty, !isSaved { try listFile.write(lists) }
        state.savedLists = lists
    }

    private func saveSerials(_ state: inout State) throws(RaftError) {
        if state.savedSerials == nil {
            // The start may have failed to read the file, and nothing in it may be overwritten unread.
            var kept = RevokedSerials()
            kept.insert(encoded: try serialFile.readOwn())
            exchange.remember(kept)
        }
        let serials = exchange.own.serials
        if serials != state.savedSerials {
            let bytes = serials.encoded
            if !bytes.isEmpty, !serialFile.holds(bytes) { try serialFile.write(bytes) }
        }
        state.savedSerials = serials
    }

    /// Takes a time that grows with the revocations.
    var forBackup: BackupRevocations {
        let known = exchange.own
        return BackupRevocations(lists: known.lists, serials: known.serials.encoded)
    }

    /// A reader whose pieces are from different moments finds that their checksum does not match.
    func piece(at offset: UInt64) -> ReadRevocationsResponse {
        download.withLock { all in
            if offset == 0 || all.isEmpty { all = forBackup.encoded }
            let rest = all.dropFirst(Int(clamping: offset))
            let isLast = rest.count <= SnapshotReads.pieceBytes
            if isLast { all = [] }
            return ReadRevocationsResponse(bytes: Array(rest.prefix(SnapshotReads.pieceBytes)), isLast: isLast)
        }
    }

    /// Saves what has arrived since the last time, unless the start has failed. No file is touched afterwards.
    func stop() {
        if state.withLock({ $0.savedLists != nil }) { save() }
        state.withLock { $0.isStopped = true }
    }
}

extension SharedServices {
    /// Lets clients wait until this process has the lists of the others: it may have been away for a long time.
    package func releaseClients(afterHearing otherCount: Int) {
        revocations.exchange.awaitLists(of: otherCount, on: loop.eventLoop) { [weak server] in server?.releaseClients()
        }
    }

    package var revocationsForBackups: @Sendable () -> BackupRevocations { { [revocations] in revocations.forBackup } }

    func readRevocations(_ call: ServerCall, _ request: ReadRevocationsRequest) {
        worker.post(Block { [revocations] in call.respond(revocations.piece(at: request.offset).encoded()) })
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
                    if let shortfall = revocations.exchange.shortfall(of: request.lists) {
                        return call.fail(RPCStatus(refusing: shortfall))
                    }
                    var response = ReloadCertificatesResponse(
                        certificates: certificateStatus, droppedCount: UInt64(dropped.count))
                    response.stillAdmitted = callers.stillAdmitted(Set(request.uncertainSerials))
                    call.respond(response.encoded())
                })
        }
    }
}
