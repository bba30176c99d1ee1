internal import Raft
internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The machines of an ``OperatorRun``: each has a small disk, and a service manager that starts its process again.
actor OperatedMachines {
    /// What a machine's data directory lacks until ``mountVolume(_:)``.
    enum Volume: String, CaseIterable { case data, log }

    private struct Machine {
        var program: String
        /// For the next start only.
        var firstFlags: [String]
        var isWanted = false
        var process: ChildProcess?
        var lateVolume: Volume?
    }

    static let ids = [1, 2, 3]
    private static let diskMebibytes = 768

    private let layout: DevLayout
    private let flags: [String]
    private var machines: [Int: Machine] = [:]
    private(set) var exitCount = 0

    init(_ layout: DevLayout, program: String, flags: [String]) {
        (self.layout, self.flags) = (layout, flags)
        for id in Self.ids { machines[id] = Machine(program: program, firstFlags: ["--bootstrap"]) }
    }

    private nonisolated var files: FileManager { .default }
    private nonisolated func disk(_ id: Int) -> String { layout.data(id) }
    private nonisolated func data(_ id: Int) -> String { disk(id) + "/data" }
    nonisolated func healthSocket(_ id: Int) -> String { "\(layout.directory)/health-\(id)" }

    private func memoryDisk(_ id: Int) -> MemoryDisk {
        MemoryDisk(path: disk(id), log: "\(layout.directory)/mount.log")
    }

    func mountDisks() async throws {
        for id in Self.ids { try await memoryDisk(id).mount(mebibytes: Self.diskMebibytes) }
    }

    func close(keepingData: Bool) async {
        for id in Self.ids {
            await stop(id, kills: true)
            freeDisk(id)
            await memoryDisk(id).unmount(keepingData: keepingData)
        }
    }

    // MARK: Processes

    func program(of id: Int) -> String? { machines[id]?.program }

    func start(_ id: Int, program: String? = nil, firstFlags: [String]? = nil) throws {
        guard var machine = machines[id], machine.process == nil else { return }
        machine.program = program ?? machine.program
        let members = zip(Self.ids, layout.addresses).map { "\($0)=\($1)" }.joined(separator: ",")
        let arguments =
            layout.serveArguments(id, data: data(id)) + flags + (firstFlags ?? machine.firstFlags)
            + ["--members", members, "--health", healthSocket(id), "--stop-on-eof"]
        machine.process = try .spawn(
            machine.program, arguments, log: layout.log(id), hiding: ["RAFT_ADVERTISE", "RAFT_JOIN"])
        (machine.isWanted, machine.firstFlags) = (true, [])
        machines[id] = machine
    }

    func stop(_ id: Int, kills: Bool) async {
        machines[id]?.isWanted = false
        guard let process = machines[id]?.process.take() else { return }
        if kills { process.kill() } else { process.terminate() }
        let deadline = ContinuousClock.now + .seconds(30)
        while process.reap() == nil {
            if .now > deadline { process.kill() }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Starts the processes that have ended with an error.
    ///
    /// - Throws: if one has crashed.
    func supervise() throws {
        for id in Self.ids where machines[id]?.isWanted == true {
            guard let ending = machines[id]?.process?.reap() else { continue }
            machines[id]?.process = nil
            if case .signal = ending { throw ChaosFailure("member \(id) has crashed with \(ending)") }
            exitCount += 1
            try start(id)
        }
    }

    // MARK: Disks

    /// Gives a stopped machine a new disk.
    func wipe(_ id: Int, leaving file: String?) throws {
        machines[id]?.lateVolume = nil
        for name in try files.contentsOfDirectory(atPath: disk(id)) {
            try files.removeItem(atPath: "\(disk(id))/\(name)")
        }
        guard let file else { return }
        try makeFolder(data(id))
        try Data().write(to: URL(fileURLWithPath: "\(data(id))/\(file)"))
    }

    private func makeFolder(_ path: String) throws {
        try files.createDirectory(
            atPath: path, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
    }

    func fillDisk(_ id: Int) {
        let file = open(disk(id) + "/other-data", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard file >= 0 else { return }
        defer { RaftPlatform.close(file) }
        let block = [UInt8](repeating: 0, count: 1 << 20)
        while write(file, block, block.count) > 0 {}
    }

    func freeDisk(_ id: Int) { unlink(disk(id) + "/other-data") }

    /// Leaves an empty folder in the place of a stopped machine's volume. The log is behind a symbolic link, so that the
    /// volume never appears inside a new data directory.
    func unmountVolume(_ id: Int, _ volume: Volume) throws {
        let (log, point) = (data(id) + "/log", mountPoint(id, volume))
        if volume == .log, (try? files.destinationOfSymbolicLink(atPath: log)) == nil {
            try? files.removeItem(atPath: point)
            try files.moveItem(atPath: log, toPath: point)
            try files.createSymbolicLink(atPath: log, withDestinationPath: point)
        }
        try files.moveItem(atPath: point, toPath: disk(id) + "/unmounted")
        try makeFolder(point)
        machines[id]?.lateVolume = volume
    }

    /// - Throws: if the process has written to the empty folder, where the volume would hide its files.
    func mountVolume(_ id: Int) throws {
        guard let volume = machines[id]?.lateVolume.take() else { return }
        let point = mountPoint(id, volume)
        guard rename(disk(id) + "/unmounted", point) != 0 else { return }
        let names = (try? files.contentsOfDirectory(atPath: point)) ?? []
        throw ChaosFailure("member \(id) has written \(names) where its volume was not mounted")
    }

    private func mountPoint(_ id: Int, _ volume: Volume) -> String {
        volume == .data ? data(id) : disk(id) + "/log-volume"
    }
}
