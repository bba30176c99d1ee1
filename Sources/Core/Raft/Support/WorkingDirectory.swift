internal import RaftPlatform

/// The working directory at one moment. A program may change it while a node runs.
package struct WorkingDirectory: Sendable {
    /// Empty if no absolute path leads there, as for a user who may not enter a folder above it.
    private let prefix: String

    package init() {
        let path = getcwd(nil, 0)
        defer { free(path) }
        let text = path.flatMap { access($0, X_OK) == 0 ? String(validatingCString: $0) : nil }
        prefix = text.map { $0 == "/" ? $0 : $0 + "/" } ?? ""
    }

    package func resolve(_ path: String) -> String {
        path.isEmpty || path.utf8.first == UInt8(ascii: "/") ? path : prefix + path
    }
}
