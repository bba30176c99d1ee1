public import Raft

/// Checks that your own `StateMachine` gives the guarantees that a node, and all members together, rely on.
///
/// ```swift
/// let conformance = StateMachineConformance(
///     command: { random in Counter.Add(UInt8.random(in: 1...9, using: &random)) },
///     state: { $0.total },
///     machine: { Counter() })
/// for violation in conformance.violations() { print(violation) }
/// ```
///
/// The checks do not depend on a test framework. Call them from any test, one by one or all at once. They apply
/// commands that you generate in runs of different lengths, take snapshots and restart the state machine. They compare
/// its state with that of a state machine that applies the entries one by one. For a state machine in memory, all
/// checks together take a second or two.
///
/// The checks do not cover the encoding of outputs. They cover power cuts only if your ``Place`` loses unsynced data.
public struct StateMachineConformance<Machine: StateMachine>: Sendable {
    /// The checks.
    public typealias Check = StateMachineCheck

    /// The place where one state machine keeps its files. It must be empty at first, and not be shared.
    public struct Place: Sendable {
        let open: @Sendable () throws -> Machine
        let crash: (@Sendable () throws -> Void)?

        /// - Parameters:
        ///   - crash: Simulates a restart of the computer, so that all data is lost that is not durable. Called after
        ///     the state machine was released without `StateMachine.close()`. Nil if your test cannot do this: then
        ///     only the end of the process is tested.
        ///   - open: Returns a state machine for the existing data. The previous one no longer exists. A state machine
        ///     in memory is always new. Do not call `StateMachine.open(logEnd:)`: the check does that.
        public init(crash: (@Sendable () throws -> Void)? = nil, open: @escaping @Sendable () throws -> Machine) {
            self.open = open
            self.crash = crash
        }
    }

    let makeCommand: @Sendable (inout RandomSource) -> Machine.Command
    let look: @Sendable (borrowing Machine) throws -> VisibleState
    let isSameOutput: @Sendable (Machine.Output, Machine.Output) -> Bool
    let makePlace: @Sendable () throws -> Place
    /// The maximum time that a command may wait for a snapshot that is being written.
    var patience: Duration = .seconds(10)

    /// Creates the checks for any state machine.
    ///
    /// - Parameters:
    ///   - command: Generates a command. Generate all kinds, including some that are refused, and use few different
    ///     keys or names, so that commands affect each other.
    ///   - state: Returns everything that reads can see of the state. Its description should be the same in every
    ///     process, so do not use sets or dictionaries. It is shown in violations and used for ``fingerprint(seed:)``.
    ///   - isSameOutput: Returns whether two outputs are the same for a caller.
    ///   - place: Returns a new, empty place. Called at least once by each check.
    public init<State: Equatable & Sendable>(
        command: @escaping @Sendable (inout RandomSource) -> Machine.Command,
        state: @escaping @Sendable (borrowing Machine) throws -> State,
        isSameOutput: @escaping @Sendable (Machine.Output, Machine.Output) -> Bool,
        place: @escaping @Sendable () throws -> Place
    ) {
        makeCommand = command
        look = { machine in VisibleState(try state(machine)) }
        self.isSameOutput = isSameOutput
        makePlace = place
    }

    /// Creates the checks for a state machine with its own files. The parameters are those of
    /// ``init(command:state:isSameOutput:place:)``.
    public init<State: Equatable & Sendable>(
        command: @escaping @Sendable (inout RandomSource) -> Machine.Command,
        state: @escaping @Sendable (borrowing Machine) throws -> State,
        place: @escaping @Sendable () throws -> Place
    ) where Machine.Output: Equatable {
        self.init(command: command, state: state, isSameOutput: { $0 == $1 }, place: place)
    }

    /// Creates the checks for a state machine in memory. The other parameters are those of
    /// ``init(command:state:isSameOutput:place:)``.
    ///
    /// `machine` returns a new state machine.
    public init<State: Equatable & Sendable>(
        command: @escaping @Sendable (inout RandomSource) -> Machine.Command,
        state: @escaping @Sendable (borrowing Machine) throws -> State,
        machine: @escaping @Sendable () throws -> Machine
    ) where Machine.Output: Equatable {
        self.init(command: command, state: state, isSameOutput: { $0 == $1 }, place: { Place(open: machine) })
    }

    /// The checks that apply to this state machine. Those of snapshots apply only if it makes snapshots, and that of
    /// sessions only if it stores them.
    public static var checks: [Check] {
        Check.allCases.filter { check in
            switch check {
            case .snapshots, .appliesAfterRestore, .restoreOverState, .pointInTime, .appliesWhileWriting,
                .abandonedSnapshots, .damagedSnapshots:
                Machine.makesSnapshots
            case .keptSessions: Machine.sessions == .kept
            case .emptyAtFirst, .commands, .garbage, .determinism, .runs, .otherEntries, .reopens, .crashes, .logCut,
                .anything:
                true
            }
        }
    }

    /// Runs one check.
    ///
    /// - Returns: What the state machine did wrong, or nil. Also nil if the check does not apply.
    public func violation(of check: Check) -> StateMachineViolation? {
        guard Self.checks.contains(check) else { return nil }
        do {
            try run(check)
            return nil
        } catch let mismatch as StateMachineMismatch {
            return StateMachineViolation(check: check, description: "\(check.rawValue): \(mismatch.text)")
        } catch {
            return StateMachineViolation(check: check, description: "\(check.rawValue): an error was thrown: \(error)")
        }
    }

    /// Runs every check that applies.
    ///
    /// - Returns: All violations. Empty if the state machine can be used.
    public func violations() -> [StateMachineViolation] { Self.checks.compactMap { violation(of: $0) } }

    /// Returns a checksum of 200 commands drawn from this seed: their bytes, their outputs, and the states after them.
    ///
    /// Compare it with a constant in a test. If it differs between processes, the state machine depends on something
    /// that members do not share, such as the order of a set, an address or the time. If it changes with the code,
    /// members with different versions would diverge. Such a change must be switched on by a command in the log.
    ///
    /// The descriptions of the outputs and of `state` are hashed, so they must contain no set or dictionary. Return a
    /// sorted array instead, such as `$0.counts.map { "\($0.key)=\($0.value)" }.sorted()`.
    ///
    /// - Throws: Any error of the state machine.
    public func fingerprint(seed: UInt64 = 1) throws -> UInt32 {
        let script = CommandScript(self, count: 200, seed: seed, othersPerHundred: 0)
        let reference = try ReferenceRun(self, script)
        var checksum: UInt32 = 0
        for (position, entry) in script.entries.enumerated() {
            checksum = SnapshotChecksum.of(entry.payload[...], continuing: checksum)
            let output = reference.outputs[position].map { "\($0)" } ?? ""
            let text = "\(output) \(reference.visibleStates[position + 1].text)"
            checksum = SnapshotChecksum.of(Array(text.utf8)[...], continuing: checksum)
        }
        return checksum
    }
}

/// A guarantee of `StateMachine` that can be checked.
public enum StateMachineCheck: String, CaseIterable, Sendable {
    /// A new state machine returns nil as its `StateMachine.lastApplied`, and two new ones have the same state.
    case emptyAtFirst
    /// A command is the same after encoding and decoding. The encoding is appended to the given bytes, is the same each
    /// time, and can be decoded from a slice of a larger array.
    case commands
    /// Invalid bytes throw an error, or are decoded to the same command everywhere. They never cause a trap, neither as
    /// a command nor as a snapshot.
    case garbage
    /// Two state machines that apply the same commands return the same outputs, and have the same state after each
    /// command.
    case determinism
    /// The division of commands into runs makes no difference, and each command has one output, in order.
    case runs
    /// Entries that are not commands change nothing and have no output. A run may consist of only such entries.
    case otherEntries
    /// After it was closed and opened again, the state machine reports how far it has applied, or nil, and has the
    /// state after exactly that entry.
    case reopens
    /// The same after a crash, whatever data that loses.
    case crashes
    /// A state machine that is opened with a log that ends before its state starts empty.
    case logCut
    /// A new state machine that restores a snapshot has the state of the original, also after a restart.
    case snapshots
    /// A state machine that has restored a snapshot continues like the original, with the same outputs and states.
    case appliesAfterRestore
    /// A restore replaces the previous state completely.
    case restoreOverState
    /// A snapshot has the state of the time when it was taken, even if more commands are applied before it is written.
    case pointInTime
    /// Commands are applied while a snapshot is being written, and do not wait for it.
    case appliesWhileWriting
    /// Snapshots that are never written, or whose writing ends with an error of the receiver, cause no problem.
    case abandonedSnapshots
    /// A snapshot that cannot be read to its end throws an error. The state machine can then restore another one.
    case damagedSnapshots
    /// With `SessionSupport.kept`: session records are stored together with the state, in order.
    case keptSessions
    /// Hundreds of operations of all kinds, in an order drawn from a seed.
    case anything
}

/// A guarantee of `StateMachine` that a state machine does not give.
public struct StateMachineViolation: Error, Hashable, Sendable, CustomStringConvertible {
    /// The guarantee.
    public let check: StateMachineCheck
    /// The check, the actual result, and the expected one.
    public let description: String
}

struct StateMachineMismatch: Error {
    let text: String
    init(_ text: String) { self.text = text }
}

/// The visible state of a state machine, of any type.
struct VisibleState: Equatable, Sendable {
    private let value: any Sendable
    private let isSame: @Sendable (any Sendable) -> Bool

    init<State: Equatable & Sendable>(_ state: State) {
        value = state
        isSame = { $0 as? State == state }
    }

    /// Created on demand, because thousands of states are compared for each one that is printed.
    var text: String { "\(value)" }

    static func == (a: VisibleState, b: VisibleState) -> Bool { a.isSame(b.value) }
}
