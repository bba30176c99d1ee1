import Raft
import RaftStorage

// Uses every public symbol that RaftStorage had in the released version. This code is compiled and never run.

func usesDataDirectory(_ it: inout DataDirectory) async throws {
    _ = it.path as String
    _ = it.identity as Identity
    _ = it.isNew as Bool
    _ = try it.logBytes()
    _ = try DataDirectory.contents(of: given(String.self), fileSystem: given((any FileSystem).self))
    _ = try DataDirectory.contents(of: given(String.self))
    do {
        var v5 = given(SystemRandomNumberGenerator.self)
        _ = try DataDirectory.open(
            given(String.self), cluster: given(String.self), node: given(NodeID.self),
            mode: given(DataDirectory.Mode.self), fileSystem: given((any FileSystem).self), using: &v5)
        var v4 = given(SystemRandomNumberGenerator.self)
        _ = try DataDirectory.open(
            given(String.self), cluster: given(String.self), node: given(NodeID.self),
            mode: given(DataDirectory.Mode.self), using: &v4)
    }
    it.close()
    _ = try it.peers()
}

func usesDataDirectoryMode(_ it: inout DataDirectory.Mode) async throws {
    switch it {
    case .create: break
    case .existing: break
    }
}

func usesDataDirectoryContents(_ it: inout DataDirectory.Contents) async throws {
    switch it {
    case .empty: break
    case .ours: break
    case .foreign: break
    }
    _ = DataDirectory.Contents.ours(given(Identity.self))
    _ = DataDirectory.Contents.foreign(given(String.self))
}

func usesDirectoryCheck(_ it: inout DirectoryCheck) async throws {
    _ = it.identity as Identity
    _ = it.findings as [DirectoryCheck.Finding]
    _ = it.isWhole as Bool
    _ = try DirectoryCheck(
        given(String.self), fileSystem: given((any FileSystem).self),
        progress: given(((LogIndex, LogIndex) -> Void).self))
    _ = try DirectoryCheck(given(String.self))
}

func usesDirectoryCheckState(_ it: inout DirectoryCheck.State) async throws {
    switch it {
    case .whole: break
    case .repairable: break
    case .damaged: break
    }
    _ = DirectoryCheck.State(rawValue: given(String.self))
}

func usesDirectoryCheckFinding(_ it: inout DirectoryCheck.Finding) async throws {
    _ = it.part as String
    _ = it.path as String
    _ = it.state as DirectoryCheck.State
    _ = it.text as String
}

func usesOpenMode(_ it: inout OpenMode) async throws {
    switch it {
    case .read: break
    case .readWrite: break
    case .createOrKeep: break
    case .createEmpty: break
    }
}

func usesFileKind(_ it: inout FileKind) async throws {
    switch it {
    case .file: break
    case .directory: break
    case .other: break
    }
}

func usesFileSystem<T: FileSystem>(_ it: inout T) async throws {
    _ = try it.kind(of: given(String.self))
    _ = try it.open(given(String.self), given(OpenMode.self))
    try it.rename(given(String.self), to: given(String.self))
    try it.remove(given(String.self))
    _ = try it.list(given(String.self))
    try it.makeDirectory(given(String.self))
    try it.syncDirectory(given(String.self))
    _ = it.processID as Int
}

func usesFileHandle<T: FileHandle>(_ it: inout T) async throws {
    _ = it.path as String
    _ = try it.read(into: given(UnsafeMutableRawBufferPointer.self), at: given(Int.self))
    try it.write(given(UnsafeRawBufferPointer.self), at: given(Int.self))
    _ = try it.size()
    try it.sync()
    try it.writeBack(given(Range<Int>.self))
    _ = try it.tryLock()
    it.close()
    _ = try it.bytes(given(Range<Int>.self))
    try it.write(given([UInt8].self), at: given(Int.self))
}

func usesIdentity(_ it: inout Identity) async throws {
    _ = it.cluster as String
    _ = it.node as NodeID
    _ = it.incarnation as Incarnation
    _ = Identity(cluster: given(String.self), node: given(NodeID.self), incarnation: given(Incarnation.self))
}

func usesOfflineDirectory(_ it: inout OfflineDirectory) async throws {
    _ = it.path as String
    _ = it.survivor as Survivor
    _ = try OfflineDirectory(given(String.self), fileSystem: given((any FileSystem).self))
    _ = try OfflineDirectory(given(String.self))
    it.close()
}

func usesOfflineLog(_ it: inout OfflineLog) async throws {
    _ = it.path as String
    _ = it.identity as Identity
    _ = it.segmentCount as Int
    _ = it.purged as LogID
    _ = it.last as LogID
    _ = it.torn as (path: String, offset: Int)?
    _ = it.damage as RaftError?
    _ = try OfflineLog(given(String.self), fileSystem: given((any FileSystem).self))
    _ = try OfflineLog(given(String.self))
    _ = try it.open()
    try it.write(given([LogOperation].self))
    _ = try it.read(from: given(LogIndex.self), through: given(LogIndex.self), maximumBytes: given(Int.self))
    _ = it.shortage as RaftError?
    it.close()
}

func usesOfflineRecovery(_ it: inout OfflineRecovery) async throws {
    _ = it.plan as RecoveryPlan
    do {
        var v4 = given(SystemRandomNumberGenerator.self)
        _ = try OfflineRecovery(
            data: given(String.self), comparing: given([String].self), address: given(String?.self),
            fileSystem: given((any FileSystem).self), using: &v4)
        var v1 = given(SystemRandomNumberGenerator.self)
        _ = try OfflineRecovery(data: given(String.self), using: &v1)
    }
    _ = try OfflineRecovery.finish(
        data: given(String.self), into: given(String.self), fileSystem: given((any FileSystem).self))
    _ = try OfflineRecovery.finish(data: given(String.self), into: given(String.self))
    it.close()
}

func usesOfflineRecoveryApply<Machine>(_ it: inout OfflineRecovery, _: Machine.Type) async throws
where Machine: StateMachine {
    try it.apply(
        into: given(String.self), settings: given(Configuration.self), machine: { given(Machine.self) },
        progress: given((@Sendable (OfflineRecovery.Progress) -> Void).self))
    try it.apply(into: given(String.self), settings: given(Configuration.self), machine: { given(Machine.self) })
}

func usesOfflineRecoveryProgress(_ it: inout OfflineRecovery.Progress) async throws {
    switch it {
    case .applying: break
    case .writing: break
    }
    _ = OfflineRecovery.Progress.applying(given(LogIndex.self), of: given(LogIndex.self))
    _ = OfflineRecovery.Progress.writing(given(UInt64.self))
}

func usesOfflineRestore(_ it: inout OfflineRestore) async throws {
    _ = it.plan as RestorePlan
    do {
        var v5 = given(SystemRandomNumberGenerator.self)
        _ = try OfflineRestore(
            given(String.self), cluster: given(String.self), node: given(NodeID.self),
            members: given(ClusterConfiguration.self), fileSystem: given((any FileSystem).self), using: &v5)
        var v4 = given(SystemRandomNumberGenerator.self)
        _ = try OfflineRestore(
            given(String.self), cluster: given(String.self), node: given(NodeID.self),
            members: given(ClusterConfiguration.self), using: &v4)
    }
}

func usesOfflineRestoreApply<Machine>(_ it: inout OfflineRestore, _: Machine.Type) async throws
where Machine: StateMachine {
    try it.apply(
        into: given(String.self), machine: { given(Machine.self) },
        progress: given((@Sendable (OfflineRestore.Progress) -> Void).self))
    try it.apply(into: given(String.self), machine: { given(Machine.self) })
}

func usesOfflineRestoreProgress(_ it: inout OfflineRestore.Progress) async throws {
    switch it {
    case .checking: break
    case .writing: break
    }
    _ = OfflineRestore.Progress.checking(given(UInt64.self), of: given(UInt64.self))
    _ = OfflineRestore.Progress.writing(given(UInt64.self), of: given(UInt64.self))
}

func usesPOSIXFileSystem(_ it: inout POSIXFileSystem) async throws {
    _ = POSIXFileSystem()
    _ = it.processID as Int
    _ = try it.kind(of: given(String.self))
    _ = try it.open(given(String.self), given(OpenMode.self))
    try it.rename(given(String.self), to: given(String.self))
    try it.remove(given(String.self))
    _ = try it.list(given(String.self))
    try it.makeDirectory(given(String.self))
    try it.syncDirectory(given(String.self))
}

func usesPeerFile(_ it: inout PeerFile) async throws {
    _ = it.incarnation(of: given(NodeID.self))
    try it.remember(given(Incarnation.self), of: given(NodeID.self))
}

func usesSavedSnapshot(_ it: inout SavedSnapshot) async throws {
    _ = it.path as String
    _ = it.reader as any SnapshotReader
    _ = it.manifest as SnapshotManifest
    _ = try SavedSnapshot(given(String.self), fileSystem: given((any FileSystem).self))
    _ = try SavedSnapshot(given(String.self))
    try it.verify()
    _ = try SavedSnapshot.write(
        given(String.self), replacing: given(Bool.self), fileSystem: given((any FileSystem).self))
    _ = try SavedSnapshot.write(given(String.self), replacing: given(Bool.self))
}

func usesSegmentedLog(_ it: inout SegmentedLog) async throws {
    _ = SegmentedLog.defaultSegmentBytes as Int
    _ = try SegmentedLog(
        directory: given(DataDirectory.self), segmentBytes: given(Int.self), preparation: given(((any Loop)?).self))
    _ = try SegmentedLog(directory: given(DataDirectory.self))
    _ = try it.open()
    try it.write(given([LogOperation].self))
    _ = it.shortage as RaftError?
    _ = try it.read(from: given(LogIndex.self), through: given(LogIndex.self), maximumBytes: given(Int.self))
    it.close()
}

func usesSnapshotDirectory(_ it: inout SnapshotDirectory) async throws {
    _ = SnapshotDirectory(directory: given(DataDirectory.self))
    _ = try it.open()
    _ = try it.begin(given(SnapshotOrigin.self))
    _ = try it.reader(of: given(SnapshotID.self))
    try it.setAside(given(SnapshotID.self))
    try it.prune(endingBefore: given(LogIndex.self))
    it.close()
    _ = try SnapshotDirectory.inspect(
        given(String.self), verifies: given(Bool.self), fileSystem: given((any FileSystem).self))
    _ = try SnapshotDirectory.inspect(given(String.self), verifies: given(Bool.self))
}

func usesTimedFileSystem(_ it: inout TimedFileSystem) async throws {
    _ = TimedFileSystem(given((any FileSystem).self), onSync: given((@Sendable (Duration) -> Void).self))
    _ = it.processID as Int
    _ = try it.kind(of: given(String.self))
    try it.rename(given(String.self), to: given(String.self))
    try it.remove(given(String.self))
    _ = try it.list(given(String.self))
    try it.makeDirectory(given(String.self))
    try it.syncDirectory(given(String.self))
    _ = try it.open(given(String.self), given(OpenMode.self))
}
