internal import Raft
internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Damages one file of a data directory.
enum FileDamage: String, CaseIterable {
    case flip = "a bit flips"
    case loss = "a file vanishes"

    /// Returns what was hit; nil if the chosen file was empty or has just been removed.
    func strike(_ directory: String, using random: inout RandomSource) -> String? {
        let files = ((try? FileManager.default.subpathsOfDirectory(atPath: directory)) ?? []).sorted().filter {
            var status = stat()
            return lstat("\(directory)/\($0)", &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        }
        // Each folder has the same chance, however many files it has.
        let folders = Dictionary(grouping: files) { $0.split(separator: "/").dropLast().joined(separator: "/") }
        guard let folder = folders.keys.sorted().randomElement(using: &random),
            let name = folders[folder]?.randomElement(using: &random)
        else { return nil }
        let path = "\(directory)/\(name)"
        if self == .loss { return unlink(path) == 0 ? name : nil }
        return Self.flipBit(in: path, using: &random).map { "\(name) at byte \($0)" }
    }

    private static func flipBit(in path: String, using random: inout RandomSource) -> off_t? {
        let file = open(path, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        let size = lseek(file, 0, SEEK_END)
        guard size > 0 else { return nil }
        var (byte, offset): (UInt8, off_t) = (0, 0)
        // Most of a new file is reserved and empty.
        for _ in 1...200 where byte == 0 {
            offset = off_t(random.next() % UInt64(size))
            guard pread(file, &byte, 1, offset) == 1 else { return nil }
        }
        byte ^= 1 << (random.next() % 8)
        return pwrite(file, &byte, 1, offset) == 1 ? offset : nil
    }
}
