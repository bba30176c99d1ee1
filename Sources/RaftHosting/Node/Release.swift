internal import RaftPlatform

/// Which program this is.
package enum Release {
    package static let version = "0.4.0"

    /// The version, with the build if the linker has recorded one.
    package static let description = build.map { "\(version) (build \($0))" } ?? version

    /// The beginning of the linker's hash of the program. It is in a note behind the headers of the file.
    package static var build: String? {
        let file = open("/proc/self/exe", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var head = [UInt8](repeating: 0, count: 16 << 10)
        let count = read(file, &head, head.count)
        guard count > 0, let note = head[..<count].firstRange(of: [3, 0, 0, 0] + Array("GNU\0".utf8)) else {
            return nil
        }
        return head[note.upperBound...].prefix(6).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}
