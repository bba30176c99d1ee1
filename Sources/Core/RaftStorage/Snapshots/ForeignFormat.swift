/// A file that an operator may take for a backup, but that cannot be read as it is.
package enum ForeignFormat: Hashable, Sendable {
    /// `PROGRAM -dc` unpacks it.
    case compressed(program: String)
    case age
    case etcd

    private static let marks: [(offset: Int, bytes: [UInt8], format: ForeignFormat)] = [
        (0, [0x1F, 0x8B, 0x08], .compressed(program: "gzip")),
        (0, [0x28, 0xB5, 0x2F, 0xFD], .compressed(program: "zstd")),
        (0, [0xFD, 0x37, 0x7A, 0x58, 0x5A, 0x00], .compressed(program: "xz")),
        (0, [0x04, 0x22, 0x4D, 0x18], .compressed(program: "lz4")),
        (4, Array("1AY&SY".utf8), .compressed(program: "bzip2")),
        // gzip unpacks a zip archive of one file.
        (0, [0x50, 0x4B, 0x03, 0x04], .compressed(program: "gzip")),
        (0, Array("age-encryption.org/".utf8), .age),
        (0, Array("-----BEGIN AGE ENCRYPTED".utf8), .age),
        // The first page of a bbolt database.
        (16, [0xED, 0xDA, 0x0C, 0xED], .etcd),
    ]

    /// Recognizes a file by its first bytes.
    package init?(_ head: [UInt8]) {
        guard !head.starts(with: "RAFTSNAP".utf8),
            let mark = Self.marks.first(where: { head.dropFirst($0.offset).starts(with: $0.bytes) })
        else { return nil }
        self = mark.format
    }

    /// Nil also if the file cannot be read.
    package init?(path: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) {
        guard (try? fileSystem.kind(of: path)) == .file, let file = try? fileSystem.open(path, .read) else {
            return nil
        }
        defer { file.close() }
        guard let head = try? file.bytes(0..<min(file.size(), 32)) else { return nil }
        self.init(head)
    }

    /// What the file is, and what to do. It follows the file's name.
    var advice: String {
        switch self {
        case .compressed(let program): "is compressed; unpack it first: \(program) -dc < FILE > backup"
        case .age: "is encrypted with age; decrypt it first: age -d -i KEY FILE > backup"
        case .etcd:
            """
            is a database of etcd. Start a temporary etcd from it, and copy that into a running cluster:
              etcdutl snapshot restore FILE --data-dir restored    # etcdctl in etcd 3.4
              etcd --data-dir restored --listen-client-urls http://127.0.0.1:23790 \\
                  --advertise-client-urls http://127.0.0.1:23790 --listen-peer-urls http://127.0.0.1:23800 &
              raft kv import --etcd http://127.0.0.1:23790 --until-caught-up
            """
        }
    }
}
