import Foundation

/// A directory that is removed together with this object.
public final class TemporaryDirectory: Sendable {
    #if os(macOS)
        // The usual folder is behind a symbolic link, and its path is too long for a local socket.
        private static let onDisk = "/private/tmp"
    #else
        private static let onDisk = FileManager.default.temporaryDirectory.path
    #endif

    public let path: String

    /// - Parameter isInMemory: uses a file system in memory if there is one, which no disk slows down.
    public init(isInMemory: Bool = false) throws {
        let root =
            isInMemory && FileManager.default.isWritableFile(atPath: "/dev/shm")
            ? "/dev/shm" : Self.onDisk
        path = root + "/raft-test-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    public func file(_ name: String) -> String { path + "/" + name }
}
