internal import Raft
internal import RaftTransport

/// Sends a backup as fast as the client reads it.
///
/// Clients of etcd expect a multiple of 512 bytes, followed by their SHA-256.
final class BackupStream: MessageStreamHandler {
    private struct State: @unchecked Sendable {
        // @unchecked: the digest is used only under the lock.
        var backup: (any EtcdBackup)?
        var hasBegun = false
        var byteCount = 0
        let digest = SHA256()
    }
    private let state = Locked(State())
    private let stream: MessageStream
    private let backend: any EtcdBackend

    init(_ stream: MessageStream, _ backend: any EtcdBackend) {
        self.stream = stream
        self.backend = backend
    }

    func received(_ message: [UInt8]) { begin() }
    func receivedAll() { begin() }
    func messageLeft() { sendNext() }
    func ended() { state.withLock { $0.backup = nil } }

    private func begin() {
        guard !state.withLock({ $0.hasBegun }) else { return }
        let backup = backend.backup(for: stream.caller)
        state.withLock { ($0.backup, $0.hasBegun) = (backup, true) }
        sendNext()
    }

    private func sendNext() {
        state.withLock { $0.backup }?.next { [self] result in
            switch result {
            case .failure(let error): stream.end(error)
            case .success(nil): finish()
            case .success(let piece?):
                state.withLock { state in
                    state.digest.add(piece.bytes)
                    state.byteCount += piece.bytes.count
                }
                send(piece.bytes, remainingCount: piece.remainingCount)
            }
        }
    }

    private func finish() {
        let (padding, digest) = state.withLock { state in
            state.backup = nil
            let padding = [UInt8](repeating: 0, count: -state.byteCount & 511)
            state.digest.add(padding)
            return (padding, state.digest.finish())
        }
        for bytes in [padding, digest] where !bytes.isEmpty { send(bytes, remainingCount: 0) }
        stream.end()
    }

    private func send(_ bytes: [UInt8], remainingCount: UInt64) {
        var writer = WireWriter()
        writer.put(2, remainingCount)
        writer.put(3, bytes)
        stream.send(writer.bytes)
    }
}
