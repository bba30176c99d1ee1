import Raft
import RaftSimulation
import RaftStorage
import Testing

@Suite("Setting damaged data aside")
struct DamagedDataTests {
    private final class Member {
        let files = SimulatedFileSystem()
        var random: RandomSource
        var data: DamagedData { DamagedData(in: "/data", cluster: "c", node: 1, fileSystem: files) }

        init(seed: Int = 0) throws {
            random = RandomSource(seed: UInt64(seed))
            _ = try open(.create)
        }

        func open(_ mode: DataDirectory.Mode = .existing) throws -> Incarnation {
            let directory = try DataDirectory.open(
                "/data", cluster: "c", node: 1, mode: mode, fileSystem: files, using: &random)
            defer { directory.close() }
            return directory.identity.incarnation
        }

        func begin(at now: Int64 = 7) throws {
            try data.begin(after: RaftError(.corrupt, "bad"), maximumCount: 2, now: now)
        }
        func finish() throws { _ = try data.finish(now: 7, using: &random) }
    }

    @Test(
        "After a crash at any point, the old files are whole, and the directory has a new incarnation",
        arguments: [true, false])
    func crashes(losesPower: Bool) throws {
        for count in 0..<200 {
            let member = try Member(seed: count)
            let (old, before) = (try member.open(), member.files.snapshot())
            member.files.setContents(of: "/data/audit.log", to: [1])
            try member.begin()
            member.files.stop(afterChanges: count)
            let isDone = (try? member.finish()) != nil
            if losesPower { member.files.crash(using: &member.random) } else { member.files.killProcess() }
            try member.finish()
            #expect(try member.open() != old && member.data.isRejoining())
            #expect(member.files.contents(of: "/data/audit.log") == [1])
            for (path, bytes) in before where path != "/data/lock" {
                #expect(member.files.contents(of: "/data/damaged/7" + path.dropFirst(5)) == bytes)
            }
            if isDone { return }
        }
        Issue.record("it never finished")
    }

    @Test("The old data has the member's revocations, in case it is taken elsewhere for a recovery")
    func revocations() throws {
        let member = try Member()
        try RevocationFile(.serials, in: "/data", fileSystem: member.files).write([3])
        try member.begin()
        try member.finish()
        for directory in ["/data", "/data/damaged/7"] {
            #expect(try RevocationFile(.serials, in: directory, fileSystem: member.files).readOwn() == [3])
        }
    }

    @Test("An old copy does not start again, until it is set aside")
    func outdated() throws {
        let member = try Member()
        try member.data.markOutdated(RaftError(.oldCopy, "node 2 knows more"))
        let error = #expect(throws: RaftError.self) { try member.data.checkIsNotOutdated() }
        #expect(error.map(DamagedData.isDamage) == true && error?.message.contains("node 2 knows more") == true)
        try member.begin()
        try member.finish()
        try member.data.checkIsNotOutdated()
    }

    @Test("A flipped bit anywhere in the identity is damage")
    func identity() throws {
        let member = try Member()
        for offset in try #require(member.files.contents(of: "/data/identity")).indices {
            member.files.damage("/data/identity", at: offset, mask: 2)
            #expect(#expect(throws: RaftError.self) { try member.data.check() }.map(DamagedData.isDamage) == true)
            member.files.damage("/data/identity", at: offset, mask: 2)
        }
        try member.data.check()
    }

    @Test("The data of a newer release is not damage")
    func newer() {
        let error = #expect(throws: RaftError.self) { try ClusterConfiguration(decoding: [99]) }
        #expect(error.map(DamagedData.isDamage) == false)
    }

    @Test("The limit counts a day's rejoins, and all that were never completed")
    func limit() throws {
        let member = try Member()
        for _ in 1...2 {
            try member.begin()
            try member.finish()
        }
        #expect(throws: RaftError.self) { try member.begin(at: 100_000) }
        try member.files.rename("/data/damaged/7", to: "/data/damaged/7.replaced")
        #expect(throws: RaftError.self) { try member.begin(at: 1000) }
        try member.begin(at: 100_000)
    }

    @Test("Old data is kept if the node has joined another history", arguments: [true, false])
    func otherHistory(hasPeers: Bool) throws {
        let member = try Member()
        let directory = try DataDirectory.open(
            "/data", cluster: "c", node: 1, mode: .existing, fileSystem: member.files, using: &member.random)
        if hasPeers { try directory.peers().remember(Incarnation(rawValue: 5), of: 0) }
        directory.close()
        try member.begin()
        try member.finish()
        func kept(history: UInt64, removed: Incarnation) throws -> [String] {
            try member.data.keepOtherHistories(
                than: ClusterConfiguration(
                    voterSets: [[1]], members: [.init(id: 1, address: "n:1")],
                    removed: [.init(id: 1, incarnation: removed)], historyID: history))
        }
        #expect(try kept(history: 5, removed: directory.identity.incarnation).isEmpty)
        #expect(try kept(history: 6, removed: Incarnation(rawValue: .max)) == ["/data/damaged/7.kept"])
        #expect(member.files.contents(of: "/data/damaged/7.kept/identity") != nil)
    }

    @Test("The only member keeps its data in place")
    func sole() throws {
        let member = try Member()
        try member.data.note(isSole: true)
        #expect(throws: RaftError.self) { try member.begin() }
        #expect(try !member.data.isBegun())
    }

    @Test("The file new-disk lets an empty directory rejoin once, and means nothing beside data")
    func newDisk() throws {
        let member = try Member()
        member.files.setContents(of: "/data/new-disk", to: [])
        try member.data.check()
        try member.files.makeDirectory("/new")
        let data = DamagedData(in: "/new", cluster: "c", node: 1, fileSystem: member.files)
        try data.check()
        member.files.setContents(of: "/new/new-disk", to: [])
        #expect(#expect(throws: RaftError.self) { try data.check() }.map(DamagedData.isDamage) == true)
        try data.begin(after: RaftError(.corrupt, "lost"), maximumCount: 1, now: 7)
        _ = try data.finish(now: 7, using: &member.random)
        try data.check()
        #expect(try data.isRejoining() && member.files.contents(of: "/new/new-disk") == nil)
    }

    @Test("The new incarnation inherits no mark", arguments: ["applying", "applied", "served", "outvoted"])
    func marks(name: String) throws {
        let member = try Member()
        member.files.setContents(of: "/data/\(name)", to: [1])
        try member.begin()
        try member.finish()
        #expect(member.files.contents(of: "/data/\(name)") == nil)
        #expect(member.files.contents(of: "/data/damaged/7/\(name)") == [1])
    }
}
