internal import Raft
internal import RaftStorage

/// Copies a file to another site with the operator's commands, and compares what comes back.
struct BackupUpload: Sendable {
    let upload, fetch: [String]

    /// An upload shows no progress, so it gets ten minutes and the time that it needs at this rate.
    private static let minimumBytesPerSecond = 256 << 10

    /// - Parameter name: the name of the copy.
    func send(_ file: any StorageFile, as name: String, tick: () throws -> Void) throws(RaftError) {
        let size = try file.size()
        let patience = Duration.seconds(600 + size / Self.minimumBytesPerSecond)
        try PipedProgram(Self.filled(upload, file: file.path, name: name), patience: patience).run(tick: tick)
        let advice = "check that the commands to upload and to fetch name the same place"
        var offset = 0
        try PipedProgram(Self.filled(fetch, file: file.path, name: name)).run(
            output: { bytes in
                guard offset + bytes.count <= size, try file.bytes(offset..<(offset + bytes.count)) == bytes else {
                    throw RaftError(.corrupt, "the fetched copy differs from the backup; \(advice)")
                }
                offset += bytes.count
            }, tick: tick)
        guard offset == size else {
            throw RaftError(.corrupt, "the fetched copy has \(offset) of \(size) bytes; \(advice)")
        }
    }

    static func filled(_ command: [String], file: String, name: String) -> [String] {
        // Otherwise a relative path could pass for an option, or for a remote place such as `a:b`.
        let file = file.hasPrefix("/") ? file : "./" + file
        return command.map { $0.replacing("{name}", with: name).replacing("{file}", with: file) }
    }
}
