internal import RaftPlatform

/// Which program this is.
package enum Release {
    package static let version = "0.9.0"

    /// The version, with the build if the linker has recorded one.
    package static let description = build.map { "\(version) (build \($0))" } ?? version

    /// The beginning of the linker's hash of the program.
    package static var build: String? {
        var bytes = [UInt8](repeating: 0, count: 6)
        guard raft_build_id(CommandLine.arguments.first ?? "", &bytes, bytes.count) else { return nil }
        return bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// Unlike ``build``, this also changes with the shared libraries that have Swift code. Nil if a hash is missing.
    static var code: UInt64? {
        let id = raft_code_id()
        return id == 0 ? nil : id
    }
}
