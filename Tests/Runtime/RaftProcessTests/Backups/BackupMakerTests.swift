import Foundation
import Logging
import Raft
import RaftProtocol
import TestSupport
import Testing

@testable import RaftProcess

@Suite("Making regular backups")
struct BackupMakerTests {
    /// One member, whose leader and node are answers of the test.
    final class Member: BackupOrigin, @unchecked Sendable {
        // @unchecked: a test uses it on one thread only.
        let loop = HandLoop()
        let store = MemorySnapshotStore()
        let lines = Locked<[String]>([])
        var time: Int64 = 1_797_781_035
        /// What the leader answers to the next report.
        var turn: Result<Bool, RaftError> = .success(false)
        var build: Result<SnapshotID, RaftError> = .failure(RaftError(.snapshotFailed, "no room for a snapshot"))
        var reports: [RequestBackupTurnRequest] = []
        private(set) var maker: BackupMaker!

        init(_ path: String, keeping count: Int = 2, configure: (inout BackupSettings) -> Void = { _ in }) {
            var settings = BackupSettings(directory: path, interval: .seconds(3600), maximumCount: count)
            configure(&settings)
            maker = BackupMaker(
                settings, folder: BackupFolder(path: path, cluster: "prod", node: 2, space: { _ in nil }),
                on: loop, logger: Logger(label: "test") { [lines] _ in WarningLog(lines: lines) }, origin: self,
                clock: { [unowned self] in time })
        }

        var generation: UInt64? { nil }
        func owner(of manifest: SnapshotManifest) -> UInt64? { nil }
        func isCurrent(_ index: LogIndex, owner: UInt64?) -> Bool { true }

        func requestTurn(
            _ report: RequestBackupTurnRequest, _ done: @escaping @Sendable (Result<Bool, RaftError>) -> Void
        ) {
            reports.append(report)
            done(turn)
            turn = .success(false)
        }

        func prepare(_ done: @escaping @Sendable (@escaping BackupJob.Open) -> Void) {
            done { [store, build] _ in SnapshotSource(try store.reader(of: build.get())) }
        }

        func check() {
            maker.check()
            loop.run()
        }

        /// Lets the member make a backup of a new state.
        func backUp(_ index: UInt64) throws {
            build = .success(try BackupFolderTests.snapshot(store, through: index).manifest.id)
            turn = .success(true)
            check()
        }
    }

    private let directory: TemporaryDirectory
    private let member: Member

    init() throws {
        directory = try TemporaryDirectory()
        member = Member(directory.path)
    }

    private func files() throws -> Int { try FileManager.default.contentsOfDirectory(atPath: directory.path).count }

    @Test("A member makes a backup only when it has the turn, and keeps the newest ones")
    func turns() throws {
        member.check()
        #expect(try files() == 0)
        #expect(member.reports.last == .init(interval: .seconds(3600), newestAge: nil, isWriting: false, isReady: true))
        for index in 7...10 as ClosedRange<UInt64> {
            member.time += 3600
            try member.backUp(index)
        }
        #expect(try files() == 2)
        member.time += 60
        member.check()
        #expect(member.reports.last?.newestAge == .seconds(60) && member.reports.last?.isReady == true)
        let status = member.maker.status
        #expect(status.count == 2 && status.newest == .init(index: 10, age: .seconds(60)) && status.problem == nil)
        #expect(member.lines.withLock { $0 } == [])
    }

    @Test("A failure is reported in the status and the log, and another member gets time to take over")
    func failure() throws {
        member.turn = .success(true)
        member.check()
        #expect(member.maker.status.problem == "no room for a snapshot")
        #expect(member.lines.withLock { $0.count } == 1)
        member.check()
        #expect(member.reports.last?.isReady == false)
        member.loop.advance(.seconds(300))
        member.check()
        #expect(member.reports.last?.isReady == true)
        try member.backUp(7)
        #expect(member.maker.status.problem == nil)
        #expect(try files() == 1)
    }

    @Test("A failure is not reported for ever by a member that gets no further turn")
    func outdatedFailure() {
        member.turn = .success(true)
        member.check()
        member.loop.advance(.seconds(3 * 3600))
        #expect(member.maker.status.problem != nil)
        member.loop.advance(.seconds(1))
        #expect(member.maker.status.problem == nil)
    }

    @Test("A missing folder is reported once, and the member makes backups as soon as it exists")
    func folder() throws {
        let path = directory.file("later")
        let member = Member(path)
        for _ in 1...3 { member.check() }
        #expect(member.maker.status.problem?.contains("there is no folder \(path)") == true)
        #expect(member.reports.allSatisfy { !$0.isReady })
        #expect(member.lines.withLock { $0.count } == 1)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        member.check()
        #expect(member.reports.last?.isReady == true && member.maker.status.problem == nil)
    }

    @Test("While a folder does not answer, the member gives way to others after a while")
    func hangs() throws {
        try member.backUp(7)
        member.build = .success(try BackupFolderTests.snapshot(member.store, through: 8).manifest.id)
        member.turn = .success(true)
        member.maker.check()
        // One piece of work begins the backup, and the next one, which writes it, is never done.
        member.loop.runOne()
        member.maker.check()
        #expect(member.reports.last?.isWriting == true && member.reports.last?.isReady == false)
        member.loop.pass(.seconds(1801))
        member.maker.check()
        #expect(member.reports.last?.isWriting == false && member.reports.last?.isReady == false)
        #expect(member.maker.status.problem?.contains("has not answered for 30 minutes") == true)
    }

    @Test("A leader without regular backups is named")
    func oldLeader() {
        let error = RaftError(.invalidConfiguration, "node 1, the leader, runs an old version")
        for _ in 1...2 {
            member.turn = .failure(error)
            member.check()
        }
        #expect(member.maker.status.problem == error.message)
        #expect(member.lines.withLock { $0 } == ["no regular backups: \(error.message)"])
    }
}
