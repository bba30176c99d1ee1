internal import RaftPlatform
internal import RaftProcess
internal import RaftStorage

/// A backup that the operator has named: a file or `-`, compressed or not.
package struct BackupFile {
    /// Where the unpacked bytes are, until this process ends.
    package private(set) var path: String
    /// What messages call it.
    package let name: String

    /// - Parameter data: the directory that the command will write, beside which a temporary copy is made; nil for
    ///   `TMPDIR`.
    package init(_ argument: String, besides data: String? = nil) throws(Failure) {
        let place = data ?? (Console.setting(Console.environment("TMPDIR")) ?? "/var/tmp") + "/backup"
        name = argument == "-" ? "standard input" : argument
        path = argument == "-" ? try StandardInputFile.path(besides: place) : argument
        guard case .compressed(let program)? = ForeignFormat(path: path) else { return }
        let (copy, directory) = try StandardInputFile.unlinkedFile(besides: place)
        do throws(RaftError) {
            let source = try POSIXFileSystem().open(path, .read)
            defer { source.close() }
            let size = try source.size()
            var offsets = stride(from: 0, to: size, by: 1 << 20).makeIterator()
            try PipedProgram([program, "-dc"]).run(
                input: { try offsets.next().map { try source.bytes($0..<min($0 + 1 << 20, size)) } },
                output: { bytes in
                    guard let code = Console.write(copy, bytes) else { return }
                    throw RaftError(.storage, Failure.system("write to", directory, code).message)
                })
        } catch {
            close(copy)
            throw Failure(.refused, "\(name) is compressed, and cannot be unpacked: \(error.message)")
        }
        path = "/dev/fd/\(copy)"
    }

    /// The verified contents, if this is a backup of hosts.
    func ofHosts() throws(Failure) -> HostBackup? {
        do throws(RaftError) { return try HostBackup(SavedSnapshot(path)) } catch { throw failure(error) }
    }

    /// The number of revoked certificates in it.
    func revokedCount() throws(Failure) -> Int {
        var serials = RevokedSerials()
        do throws(RaftError) { serials.insert(encoded: try SavedSnapshot(path).revocations().serials) } catch {
            throw failure(error)
        }
        return serials.count
    }

    package func failure(_ error: RaftError) -> Failure {
        Failure(.refused, path == name ? error.message : error.message.replacing(path, with: name))
    }
}
