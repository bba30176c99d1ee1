internal import Raft

/// What a ``JobBoard`` wrongly depends on.
enum JobMistake: CaseIterable {
    case nothing
    /// `jobs.popFirst()`
    case setOrder
    /// `Date()`, to the nanosecond.
    case date
    /// `Date()`, to the second, so that members often agree and replays do not.
    case roundedDate
    /// `UUID()`
    case uuid
    /// `Date()` in a property that no reply shows.
    case hiddenDate
    /// A release takes another job, without `if version`.
    case changedApply
    /// A setting that one member has.
    case setting
}

/// A release of the program.
struct JobBuild {
    var number = 0
    var version: UInt32 = 0
    /// Which of the open jobs it takes.
    var position = 0
    /// It also has ``Configuration/acceptsChangedReplay``.
    var isCorrected = false
}

/// The replies of one state, from its start or restore to its end.
final class Lineage {
    /// By entry.
    var values: [Int: Int]

    init(_ values: [Int: Int] = [:]) { self.values = values }
}

/// All that `apply` can reach outside its state. Each process has its own hash seed and random numbers, drawn from the run's seed.
final class JobProcess: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    static let stampCount = 1_000_000

    let build: JobBuild
    private(set) var lineage = Lineage()
    var onClaim: (_ entry: Int) -> Void = { _ in }
    private let mistake: JobMistake
    private let now: () -> Int64
    private let hashSeed: UInt64
    private var random: RandomSource

    /// - Parameter now: the time in nanoseconds.
    init(_ build: JobBuild, mistake: JobMistake, seed: UInt64, now: @escaping () -> Int64) {
        self.build = build
        self.mistake = build.isCorrected ? .nothing : mistake
        self.now = now
        random = RandomSource(seed: seed)
        hashSeed = random.next()
    }

    func restored(_ board: JobBoard) { lineage = Lineage(board.values) }

    func inSetOrder(_ values: [Int]) -> [Int] {
        func hash(_ value: Int) -> UInt64 {
            var random = RandomSource(seed: hashSeed &+ UInt64(truncatingIfNeeded: value))
            return random.next()
        }
        return values.sorted { hash($0) < hash($1) }
    }

    func position(among jobs: [Int]) -> Int {
        switch mistake {
        case .setOrder: jobs.firstIndex(of: inSetOrder(jobs)[0]) ?? 0
        case .setting: (build.position + 1) % jobs.count
        default: build.position
        }
    }

    func stamp() -> Int {
        switch mistake {
        case .date: Int(now()) % Self.stampCount
        case .roundedDate: Int(now() / 1_000_000_000)
        case .uuid: Int(random.next() % UInt64(Self.stampCount))
        default: 0
        }
    }

    func note() -> Int { mistake == .hiddenDate ? Int(now()) : 0 }
}
