import Foundation

/// A directory that is removed together with this object.
public final class TemporaryDirectory: Sendable {
    public let path: String

    /// - Parameter isInMemory: uses a file system in memory if there is one, which no disk slows down.
    public init(isInMemory: Bool = false) throws {
        let root =
            isInMemory && FileManager.default.isWritableFile(atPath: "/dev/shm")
            ? "/dev/shm" : FileManager.default.temporaryDirectory.path
        path = root + "/raft-test-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    public func file(_ name: String) -> String { path + "/" + name }
}
