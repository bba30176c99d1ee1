package import Raft
internal import RaftTransport

/// Reads one snapshot from one node, piece by piece, with as many calls and connections as necessary.
///
/// It does not verify the content. The caller must check it against the checksum in the manifest.
package struct SnapshotDownload {
    /// The address of the node. Other nodes have other snapshots.
    package let endpoint: String
    package let id: SnapshotID
    private let client: AdminClient
    private let timeout: Duration
    /// The manifest in the first piece. All pieces have the same one.
    private var manifest: EncodedManifest?
    private var offset: UInt64 = 0

    /// - Parameters:
    ///   - client: a client with a certificate of role `admin`.
    ///   - endpoint: the address of the node, as `host:port`.
    ///   - id: the id of a snapshot on that node, such as one from ``ClusterAdministration/triggerSnapshot(of:timeout:)``.
    ///   - timeout: the timeout for each piece; nil for that of the client.
    package init(_ client: AdminClient, of endpoint: String, _ id: SnapshotID, timeout: Duration? = nil) {
        self.client = client
        self.endpoint = endpoint
        self.id = id
        self.timeout = timeout?.bounded ?? client.router.options.timeout
    }

    /// Reads the next piece. Returns nil at the end. A piece is empty only if the whole snapshot is.
    ///
    /// - Throws: ``RaftClientError/Code/refused`` if the node is a witness, no longer has the snapshot or cannot read
    ///   it: start again with another one. Also if this release cannot read its manifest.
    ///   ``RaftClientError/Code/unavailable`` if the node did not answer within the
    ///   timeout: this method may be called again.
    package mutating func next() async throws(RaftClientError) -> SnapshotPiece? {
        var advanced = self
        guard let piece = try await advanced.nextEncoded() else { return nil }
        let decoded: SnapshotManifest
        do throws(RaftError) { decoded = try SnapshotManifest(decoding: piece.manifest.bytes) } catch {
            throw RaftClientError(
                .refused, "\(endpoint): cannot read snapshot \(id): \(error.message); use that node's release")
        }
        defer { self = advanced }
        return SnapshotPiece(manifest: decoded, offset: offset, bytes: piece.bytes)
    }

    /// Like ``next()``, but also for a snapshot of a later release.
    package mutating func nextEncoded() async throws(RaftClientError) -> ReadSnapshotResponse? {
        if let manifest, offset == manifest.byteCount { return nil }
        let deadline = client.clock.now + timeout
        var pause = client.router.options.minimumPause
        while true {
            do throws(RaftClientError) {
                let piece = try await client.router.ask(
                    endpoint, ClientMethods.readSnapshot, ReadSnapshotRequest(id: id, offset: offset).encoded(),
                    max(deadline - client.clock.now, .milliseconds(1)), decode: ReadSnapshotResponse.init)
                try check(piece)
                manifest = piece.manifest
                offset += UInt64(piece.bytes.count)
                return piece
            } catch {
                guard error.code == .unavailable, client.clock.now + pause < deadline else { throw error }
            }
            do { try await client.clock.pause(pause) } catch {
                throw RaftClientError(.cancelled, "cancelled after \(offset) bytes of snapshot \(id)")
            }
            pause = min(pause * 2, client.router.options.maximumPause)
        }
    }

    private func check(_ piece: ReadSnapshotResponse) throws(RaftClientError) {
        guard piece.manifest.id == id, manifest == nil || manifest == piece.manifest else {
            throw RaftClientError(
                .refused,
                "\(endpoint): requested snapshot \(id), but received snapshot \(piece.manifest.id) through \(piece.manifest.last)"
            )
        }
        let left = piece.manifest.byteCount - offset
        guard piece.bytes.count <= left, !piece.bytes.isEmpty || left == 0 else {
            throw RaftClientError(
                .refused,
                "\(endpoint): received \(piece.bytes.count) bytes at offset \(offset) of snapshot \(id), which has \(piece.manifest.byteCount) bytes"
            )
        }
    }
}
