internal import RaftPlatform
internal import RaftStorage

/// The files in a data directory that were set aside, and that only an operator deletes.
///
/// The old data of a member that rejoins does not count. It is deleted once the member votes again, which a lower quota
/// could prevent.
enum Leftovers {
    static func byteCount(in directory: String) -> Int {
        let broken = ["/snapshots", "/log"].flatMap { paths(in: directory + $0) }.filter { $0.hasSuffix(".broken") }
        return broken.reduce(0) { sum, path in
            var status = stat()
            return lstat(path, &status) == 0 ? sum + Int(status.st_blocks) * 512 : sum
        }
    }

    private static func paths(in directory: String) -> [String] {
        ((try? POSIXFileSystem().list(directory)) ?? []).map { directory + "/" + $0 }
    }
}
