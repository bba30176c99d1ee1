import Foundation
import RaftActors
import RaftPlatform
import TestSupport
import Testing

private struct Sum: StateMachine, Codable {
    struct Add: ReplicatedCommand, Codable { var amount: Int }
    var total = 0

    mutating func apply(_ add: Add, at id: LogID) -> Int {
        total += add.amount
        return total
    }
}

private struct Guarded: StateMachine, Codable {
    struct Nested: Codable {
        init(from decoder: any Decoder) { precondition(!decoder.codingPath.isEmpty) }
    }
    var nested: [Nested] = []

    func apply(_ add: Sum.Add, at id: LogID) -> Int { 0 }
}

/// Each test has a process of its own.
@Suite("A node is a good guest in its process", .live)
struct GuestTests {
    /// Runs a node whose paths are all relative, and makes its first write before any election.
    private static func node(
        changesProcess: Bool, _ body: @escaping @Sendable (RaftNode<Sum>) async throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory()
        try #require(chdir(directory.path) == 0)
        let authority = try CertificateAuthority(name: "guest")
        try authority.write(certificate: "ca.pem", key: "ca.key")
        try authority.issue(Principal(cluster: "c", node: 1), hosts: []).write(certificate: "1.pem", key: "1.key")
        var options = NodeOptions<Sum>()
        options.changesProcess = changesProcess
        options.health = "health"
        try await withRaftNode(
            id: 1, directory: "data", machine: Sum(), listen: "127.0.0.1:0",
            tls: TLSFiles(certificate: "1.pem", key: "1.key", ca: "ca.pem"), members: [1: "127.0.0.1:0"],
            options: options
        ) { node in
            try await node.write(.init(amount: 1), timeout: .seconds(600))
            try await body(node)
        }
        withExtendedLifetime(directory) {}
    }

    /// The handler of each signal, and the limit of open files.
    private static var processState: [Int] {
        (Int32(1)..<32).map { number in
            var action = sigaction()
            sigaction(number, nil, &action)
            return withUnsafeBytes(of: action) { $0.load(as: Int.self) }
        } + [sysconf(Int32(_SC_OPEN_MAX))]
    }

    private static func lowerLimit() throws {
        #if os(Linux)
            let resource = Int32(RLIMIT_NOFILE.rawValue)
        #else
            let resource = RLIMIT_NOFILE
        #endif
        var limit = rlimit(rlim_cur: 512, rlim_max: 1024)
        try #require(setrlimit(resource, &limit) == 0)
    }

    @Test("Without changesProcess, signals and limits are the same before, during and after its life")
    func declined() async {
        await #expect(processExitsWith: .success) {
            try GuestTests.lowerLimit()
            signal(SIGPIPE, SIG_IGN)
            let before = GuestTests.processState
            try await GuestTests.node(changesProcess: false) { _ in #expect(GuestTests.processState == before) }
            #expect(GuestTests.processState == before)
            try await GuestTests.node(changesProcess: true) { _ in }
            #expect(GuestTests.processState != before)
        }
    }

    @Test("A start that cannot examine a type says so, and a restart relies on its record")
    func uncheckedType() async {
        await #expect(processExitsWith: .success) {
            let lab = try RuntimeLab()
            for _ in 1...2 { try await lab.run(with: Guarded()) { _ in } }
            let warnings = lab.warnings.withLock { $0.filter { $0.contains("init(from:) of Nested traps") } }
            #expect(warnings.count == (String(cString: raft_platform()) == "linux" ? 1 : 2))
        }
    }

    private static var inheritableSockets: [Int32] {
        (0..<1024).filter { file in
            var status = stat()
            return fstat(file, &status) == 0 && status.st_mode & S_IFMT == S_IFSOCK && fcntl(file, F_GETFD) == 0
        }
    }

    @Test("The program may change its working directory, and its children get no socket")
    func directoryAndChildren() async {
        await #expect(processExitsWith: .success) {
            let before = GuestTests.inheritableSockets
            try await GuestTests.node(changesProcess: true) { node in
                #expect(GuestTests.inheritableSockets == before)
                try #require(mkdir("elsewhere", 0o700) == 0 && chdir("elsewhere") == 0)
                _ = try await node.triggerSnapshot()
                let strays = try FileManager.default.contentsOfDirectory(atPath: ".")
                #expect(strays == [])
            }
        }
    }

    @Test("A fault that the program handles leaves it its alarm")
    func ownFault() async {
        await #expect(processExitsWith: .success) {
            signal(SIGABRT) { _ in }
            try await GuestTests.node(changesProcess: true) { _ in
                let before = GuestTests.processState
                raise(SIGABRT)
                #expect(GuestTests.processState == before)
            }
        }
    }
}
