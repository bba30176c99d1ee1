/// Marks the snapshots that one build of a program writes, in the low 24 bits of ``SnapshotID/number``, which is
/// otherwise random.
///
/// So the mark needs no format, and goes with the snapshot to other members. One foreign snapshot in 16 million has it by chance.
struct ProgramStamp: Sendable {
    private static let mask: UInt64 = 0xFF_FFFF
    private let program: UInt64

    init(build: String, version: UInt32, machine: Any.Type) {
        program = StableHash.of("\(build) \(version) \(machine)")
    }

    func stamping(_ number: UInt64) -> UInt64 {
        let random = number & ~Self.mask
        return random | StableHash.mix(program, random) & Self.mask
    }

    func isOn(_ id: SnapshotID) -> Bool { stamping(id.number) == id.number }
}
