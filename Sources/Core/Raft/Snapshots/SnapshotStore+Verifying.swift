extension SnapshotStore {
    /// Reads all of a snapshot, and sets it aside if it is damaged.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` for damage, and another code if the snapshot could not be read this time.
    func verifiedReader(of manifest: SnapshotManifest) throws(RaftError) -> any SnapshotReader {
        do {
            let reader = try reader(of: manifest.id)
            try reader.verify()
            return reader
        } catch let error as RaftError where error.code == .corrupt {
            try? setAside(manifest.id)
            throw RaftError(.corrupt, "\(manifest) is damaged and was renamed: \(error.message)")
        } catch {
            throw RaftError(.storage, "\(manifest) could not be read: \(error)")
        }
    }
}
