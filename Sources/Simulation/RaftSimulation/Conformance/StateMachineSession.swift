internal import Raft

/// A state machine that is being checked, with its expected state.
final class StateMachineSession<Machine: StateMachine> {
    private let conformance: StateMachineConformance<Machine>
    private let place: StateMachineConformance<Machine>.Place
    private let script: CommandScript<Machine>
    private let reference: ReferenceRun<Machine>
    /// Nil only while the state machine is being replaced.
    private var current: Machine?
    /// The number of entries of the script that it has applied.
    private(set) var applied = 0

    /// Opens a state machine in a new place.
    init(
        _ conformance: StateMachineConformance<Machine>, _ script: CommandScript<Machine>,
        _ reference: ReferenceRun<Machine>
    ) throws {
        self.conformance = conformance
        self.script = script
        self.reference = reference
        place = try conformance.makePlace()
        try begin(logEnd: .zero)
    }

    /// Changes the state machine in place.
    func with<Result>(_ body: (inout Machine) throws -> Result) throws -> Result {
        guard var machine = current.take() else {
            throw StateMachineMismatch("there is no state machine; this is a bug in the check")
        }
        defer { current = machine }
        return try body(&machine)
    }

    private func begin(logEnd: LogID) throws {
        var machine = try place.open()
        try machine.open(logEnd: logEnd)
        let said = machine.lastApplied
        current = machine
        if let said {
            guard said.index <= logEnd.index else {
                throw StateMachineMismatch(
                    "lastApplied is \(said), although the state machine was opened with a log that ends at \(logEnd)")
            }
            guard said.index > 0, said == script.id(Int(said.index.rawValue)) else {
                throw StateMachineMismatch(
                    "lastApplied is \(said), but the log has \(script.id(Int(said.index.rawValue))) at this index; return nil if nothing was applied"
                )
            }
        }
        applied = Int(said?.index.rawValue ?? 0)
        try check("opened with lastApplied \(said.map { "\($0)" } ?? "nil")")
    }

    /// Checks that the visible state is the expected one.
    func check(_ what: @autoclosure () -> String) throws {
        let (visibleState, expected) = (try with { try conformance.look($0) }, reference.visibleStates[applied])
        guard visibleState == expected else {
            throw StateMachineMismatch(
                "\(what()): the state is \(Self.short(visibleState.text)), expected \(Self.short(expected.text)) after entry \(applied)"
            )
        }
    }

    static func short(_ text: String) -> String { text.count > 200 ? "\(text.prefix(200))…" : text }

    /// Applies the next entries as one run.
    func apply(through last: Int, maximumBatch: Int = 9) throws {
        guard last > applied else { return }
        try expect(applied, last) {
            try $0.apply(script.run(after: applied, through: last, maximumBatch: maximumBatch), into: &$1)
        }
    }

    /// Like ``apply(through:maximumBatch:)``, with session records to store.
    func apply(through last: Int, keeping rows: [SessionRecord]) throws {
        let count = script.commandCount(after: applied, through: last)
        var wrongCount: Int?
        try expect(applied, last) { machine, outputs in
            try machine.apply(script.run(after: applied, through: last), into: &outputs) { given in
                if given.count != count { wrongCount = given.count }
                return rows
            }
        }
        if let wrongCount {
            throw StateMachineMismatch(
                "`changes` was called with \(wrongCount) outputs for a run of \(count) commands")
        }
    }

    private func expect(
        _ first: Int, _ last: Int, _ apply: (inout Machine, inout [Machine.Output]) throws -> Void
    ) throws {
        var outputs: [Machine.Output] = []
        try with { try apply(&$0, &outputs) }
        applied = last
        let what = "entries \(first + 1) through \(last) as one run"
        let expected = reference.outputs[first..<last].compactMap { $0 }
        guard outputs.count == expected.count else {
            throw StateMachineMismatch("\(what): \(outputs.count) outputs for \(expected.count) commands")
        }
        for (output, right) in zip(outputs, expected) where !conformance.isSameOutput(output, right) {
            throw StateMachineMismatch(
                "\(what): an output is \(Self.short("\(output)")), but \(Self.short("\(right)")) if the entries are applied one by one"
            )
        }
        try check(what)
    }

    /// Applies the remaining entries in runs of this length.
    func apply(inRunsOf count: Int, through last: Int) throws {
        while applied < last { try apply(through: min(applied + count, last)) }
    }

    /// Closes the state machine and opens another one in the same place.
    func reopen(logEnd: LogID? = nil) throws {
        let end = logEnd ?? script.id(applied)
        try with { try $0.close() }
        current = nil
        try begin(logEnd: end)
    }

    /// Like ``reopen(logEnd:)``, but without closing the state machine. All data is lost that is not durable, if the
    /// place supports that.
    func crash() throws {
        let end = script.id(applied)
        current = nil
        try place.crash?()
        try begin(logEnd: end)
    }

    func close() throws { try with { try $0.close() } }

    // MARK: Snapshots

    func view() throws -> StateSnapshot { try with { try $0.snapshot() } }

    /// Returns a snapshot of the current state.
    func snapshot() throws -> Stored { Stored(try Stored.bytes(of: try view()), through: applied) }

    /// Restores a snapshot.
    func restore(_ stored: Stored, pieceBytes: Int = 1 << 20, sessions: [SessionRecord]? = nil) throws {
        let last = script.id(stored.through)
        var contents = SnapshotContents(try stored.reader(last), pieceBytes: pieceBytes)
        try with { machine in
            if let sessions {
                try machine.restore(&contents, through: last, sessions: sessions)
            } else {
                try machine.restore(&contents, through: last)
            }
        }
        applied = stored.through
        try check("after restoring a snapshot through entry \(applied)")
    }

    /// The bytes of a snapshot.
    struct Stored: Sendable {
        let bytes: [UInt8]
        let through: Int

        init(_ bytes: [UInt8], through: Int) {
            self.bytes = bytes
            self.through = through
        }

        static func bytes(of view: StateSnapshot) throws -> [UInt8] {
            var bytes: [UInt8] = []
            try view.write { bytes += $0 }
            return bytes
        }

        /// - Parameter isCut: Whether the second half of the snapshot cannot be read.
        func reader(_ last: LogID, isCut: Bool = false) throws -> any SnapshotReader {
            let manifest = SnapshotManifest(
                id: SnapshotID(builder: Incarnation(rawValue: 1), number: last.index.rawValue), last: last,
                configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]), configurationID: .zero,
                bootstrap: nil, byteCount: UInt64(bytes.count + (isCut ? 1 : 0)),
                checksum: SnapshotChecksum.of(bytes[...]))
            return StoredReader(manifest, bytes, readable: isCut ? bytes.count / 2 : bytes.count)
        }
    }
}

private final class StoredReader: SnapshotReader {
    let manifest: SnapshotManifest
    private let bytes: [UInt8]
    private let readable: Int

    init(_ manifest: SnapshotManifest, _ bytes: [UInt8], readable: Int) {
        self.manifest = manifest
        self.bytes = bytes
        self.readable = readable
    }

    func read(at offset: UInt64, maximumBytes: Int) throws -> [UInt8] {
        let start = Int(clamping: offset)
        if start >= readable, readable < manifest.byteCount {
            throw RaftError(.corrupt, "snapshot \(manifest.id): the bytes from \(offset) on cannot be read")
        }
        return Array(bytes[min(start, readable)..<min(start + max(maximumBytes, 1), readable)])
    }
}
