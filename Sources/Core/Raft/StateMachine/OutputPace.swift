/// The number of commands that the state machine is given at once, so that their outputs take little memory. Pure.
///
/// The size of an output is known only after its run, and a committed command is applied again at each start. So a limit that
/// follows earlier outputs is not enough: a state machine in memory never gets more than a short *slice* of a run. One with
/// files would pay a transaction for each slice. It has only the first limit, but never repeats a run that it has stored.
///
/// Nothing that is replicated depends on where runs end, so the members need not agree on this.
struct OutputPace {
    /// The intended size of the encoded outputs of a run.
    static let runBytes = 4 << 20
    static let sliceLength = 32
    /// Stands for the size of an output that is never encoded, because its command has no session.
    static let assumedBytes = 16 << 10

    let slicesRuns: Bool
    /// The current maximum length of a run.
    private(set) var limit = OutputPace.sliceLength

    /// The first runs are short, so that a member that large outputs have killed gets past them after its restart.
    init(slicesRuns: Bool = false) { self.slicesRuns = slicesRuns }

    init<Machine: StateMachine>(for machine: Machine) {
        let isFixed = Self.hasFixedSize(Machine.Output.self)
        self.init(slicesRuns: !isFixed && machine.isInMemory)
        if isFixed { limit = ApplyPace.maximumCount }
    }

    /// Records the number and the size of the encoded outputs of a run.
    mutating func note(count: Int, bytes: Int) {
        let fitting = bytes == 0 ? Int.max : Self.runBytes * count / bytes
        limit = max(1, min(fitting, limit * 2, slicesRuns ? Self.sliceLength : ApplyPace.maximumCount))
    }

    /// Whether the type consists of numbers alone. False if in doubt.
    static func hasFixedSize(_ type: Any.Type, depth: Int = 0) -> Bool {
        if type == Void.self || type == Never.self || type == Bool.self { return true }
        if type is any FixedWidthInteger.Type || type is any BinaryFloatingPoint.Type { return true }
        // An indirect enum contains itself.
        guard depth < 8, !(type is any Sequence.Type) else { return false }
        guard [.structure, .enumeration, .optional, .tuple].contains(TypeField.Kind(of: type)) else { return false }
        let fields = TypeField.all(of: type)
        return !fields.isEmpty && fields.allSatisfy { hasFixedSize($0.type, depth: depth + 1) }
    }
}
