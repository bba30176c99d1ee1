internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A command that writes to the data directories of stopped nodes, if only their lock files.
protocol OpensData {
    var directories: (existing: [String], new: String?) { get }
}

extension SnapshotRestore: OpensData { var directories: (existing: [String], new: String?) { ([], data) } }
extension LogSkip: OpensData { var directories: (existing: [String], new: String?) { ([data], nil) } }
extension LogDump: OpensData { var directories: (existing: [String], new: String?) { ([data], nil) } }
extension LogVerify: OpensData { var directories: (existing: [String], new: String?) { ([data], nil) } }

extension RecoverPlan: OpensData {
    var directories: (existing: [String], new: String?) { ([options.data] + options.compare, nil) }
}

extension RecoverApply: OpensData {
    var directories: (existing: [String], new: String?) { ([options.data] + options.compare, into) }
}

/// Gives the files that root creates in data directories to the node's user, who could not open them otherwise.
///
/// The command itself stays root, because backups and copies of other members may be readable by root alone.
package struct DataHandover {
    private var existing: [(path: String, owner: FileOwner)] = []
    /// `top` is the directory itself, or the first one above it that the command creates.
    private var new: (path: String, top: String, owner: FileOwner?)?
    private var hadIdentity = false

    @concurrent static func run(_ command: inout any ParsableCommand) async throws {
        let handover = (command as? any OpensData).flatMap { DataHandover($0.directories) }
        var hasSucceeded = false
        defer { for note in handover?.finish(hasSucceeded: hasSucceeded) ?? [] { Console.error(note) } }
        try await runCommand(&command)
        hasSucceeded = true
    }

    /// Looks at the directories before the command runs. Returns nil unless this process is root's.
    init?(_ directories: (existing: [String], new: String?)) {
        guard geteuid() == 0 else { return nil }
        for path in directories.existing.map(Self.resolved) where Self.exists(path + "/identity") {
            if let owner = FileOwner.of(path), !owner.isRoot { existing.append((path, owner)) }
        }
        guard let path = directories.new.map(Self.resolved) else { return }
        hadIdentity = Self.exists(path + "/identity")
        var top = path
        while !Self.exists(Self.parent(top)) { top = Self.parent(top) }
        let places = [top, Self.parent(top)] + directories.existing.prefix(1)
        new = (path, top, places.compactMap(FileOwner.of).first { !$0.isRoot })
    }

    /// Returns what to tell the operator.
    func finish(hasSucceeded: Bool) -> [String] {
        var notes = existing.compactMap { Self.give([$0.path], to: $0.owner) }
        // A refused command may have named a directory that is not ours to give away.
        guard let new,
            hasSucceeded || Self.exists(new.path + "/unfinished")
                || (!hadIdentity && Self.exists(new.path + "/identity"))
        else { return notes }
        if let owner = new.owner {
            notes.append(
                Self.give([new.top, new.path + ".recover"], to: owner) ?? "\(new.path) belongs to \(owner.name)")
        } else if FileOwner.service != nil {
            notes.append("the owner of \(new.path) is root; for the service, run: chown -R raft: \(new.top)")
        }
        return notes
    }

    private static func give(_ paths: [String], to owner: FileOwner) -> String? {
        do throws(Failure) {
            for path in paths { try owner.take(path) }
            return nil
        } catch {
            return "\(error.message); the user \(owner.name) cannot run a node on it before it owns all files"
        }
    }

    private static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
    private static func parent(_ path: String) -> String { URL(fileURLWithPath: path).deletingLastPathComponent().path }

    /// Operators link data directories to other disks.
    private static func resolved(_ path: String) -> String {
        guard let real = realpath(path, nil) else { return PlainFile.absolute(path) }
        defer { free(real) }
        return String(cString: real)
    }
}
