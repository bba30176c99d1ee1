import Foundation
import Logging
import NIOPosix
import Raft
import RaftClient
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

/// Tests a sole voter in this process, over real mTLS.
@Suite("A node service", .live, .serialized, .timeLimit(.minutes(20)))
struct NodeServiceTests {
    let lab: ServiceLab
    private var directory: TemporaryDirectory { lab.directory }
    private var logger: Logger { lab.logger }

    init() throws { lab = try ServiceLab() }

    private func configuration(id: NodeID = 1) throws -> ServerConfiguration { try lab.configuration(id: id) }

    private func client(_ name: String, _ service: NodeService) throws -> KeyValueClient {
        try lab.client(name, service)
    }

    private func withService(
        _ changed: ServerConfiguration? = nil,
        _ body: (NodeService, KeyValueClient) async throws -> Void
    ) async throws {
        try await lab.withService(changed, body)
    }

    private func failure(_ change: (inout ServerConfiguration) throws -> Void) async throws -> RaftError? {
        var configuration = try configuration()
        try change(&configuration)
        do throws(RaftError) {
            let service = try await NodeService.start(configuration, logger: logger)
            await service.stop()
            _ = await service.untilEnded()
            return nil
        } catch {
            return error
        }
    }

    private func connection(_ service: NodeService) async throws -> RPCConnection { try await lab.connection(service) }

    /// The first request of a new session.
    private func firstOfSession(_ connection: RPCConnection) async throws -> SessionRequest {
        let answer = try await connection.call(
            ClientMethods.registerSession, RegisterSessionRequest().encoded(), timeout: .seconds(20))
        let session = try RegisterSessionResponse(decoding: answer).session
        return SessionRequest(session: session, sequence: 1, lowestUnanswered: 1)
    }

    private func put(_ request: PutRequest, _ connection: RPCConnection) async throws -> PutResult {
        try PutResult(
            decoding: try await connection.call(ClientMethods.put, request.encoded(), timeout: .seconds(20)))
    }

    @Test("A session write contained in a backup gets its first answer again from the restored cluster")
    func restored() async throws {
        var request = PutRequest(key: [1], value: [1])
        var first: PutResult?
        let file = directory.file("backup")
        try await withService { service, client in
            let connection = try await connection(service)
            request.session = try await firstOfSession(connection)
            first = try await put(request, connection)
            await connection.close()
            let (admin, endpoint) = (try self.client("admin", service), "127.0.0.1:\(service.port)")
            let built = try await admin.triggerSnapshot(of: endpoint)
            #expect(built.last.index.rawValue >= first!.revision)
            await #expect(throws: RaftClientError.self, "only administrators may do this") {
                _ = try await client.readSnapshot(built.id, at: 0, of: endpoint)
            }
            let writer = try SavedSnapshot.write(file, replacing: false)
            var download = SnapshotDownload(admin, of: endpoint, built.id)
            var manifest: SnapshotManifest?
            while let piece = try await download.next() {
                manifest = piece.manifest
                try writer.write(piece.bytes[...])
            }
            try writer.commit(try #require(manifest))
            let stranger = SnapshotID(builder: built.id.builder, number: built.id.number ^ 1)
            await #expect(throws: RaftClientError.self) {
                _ = try await admin.readSnapshot(stranger, at: 0, of: endpoint)
            }
            await admin.close()
        }
        var again = try configuration()
        var generator = RandomSource(seed: .random(in: 0...UInt64.max))
        again.data = directory.file("again")
        let restore = try OfflineRestore(
            file, cluster: "test", node: 1, members: try #require(again.members), using: &generator)
        try KeyValueRecovery.apply(restore, into: again.data)
        #expect(!FileManager.default.fileExists(atPath: directory.file("again/replay.tmp")))
        again.firstStart = .refuse
        again.members = nil
        try await withService(again) { service, client in
            let connection = try await connection(service)
            let repeated = try await put(request, connection)
            #expect(repeated == first)
            await connection.close()
            let next = try await client.put([2], [2])
            #expect(next.revision > restore.plan.id.index.rawValue)
            let found = try await client.get([1])
            #expect(found == KeyValue(key: [1], value: [1], revision: first!.revision))
        }
    }

    @Test("The node runs with the program's settings, also where the server has other defaults")
    func nodeSettings() async throws {
        var own = try configuration()
        own.node.maximumSessions = 7
        own.node.maximumTailBytes = 1 << 20
        own.node.maximumKeptBytes = 1000
        own.node.snapshotPolicy = .manual
        try await withService(own) { service, _ in
            let used = service.node.configuration
            #expect(used.maximumSessions == 7)
            #expect(used.maximumTailBytes == 1 << 20)
            #expect(used.maximumKeptBytes == 1000)
            #expect(used.snapshotPolicy == .manual)
        }
        try await withService { service, _ in
            let used = service.node.configuration
            #expect(used.environment.trustsMajority)
            #expect(used.maximumTailBytes == 8 << 20)
            #expect(used.maximumKeptBytes <= 16 << 20)
        }
    }

    @Test("A session write repeated after a restart is applied once, and an operator can see the session")
    func sessions() async throws {
        var request = PutRequest(key: [1], value: [1])
        var first: PutResult?
        for start in 0..<2 {
            try await withService { service, _ in
                let connection = try await connection(service)
                if start == 0 { request.session = try await firstOfSession(connection) }
                for _ in 0..<2 {
                    let result = try await put(request, connection)
                    #expect(first == nil || first == result)
                    first = result
                }
                await connection.close()
                let admin = try client("admin", service)
                let list = try await admin.listSessions(of: "127.0.0.1:\(service.port)")
                #expect(list.sessions.map(\.id) == [request.session!.session] && list.sessions.first?.replyCount == 1)
                #expect(list.repeatedCount == start + 1)
                await admin.close()
            }
        }
    }

    @Test("A witness refuses every client with the reason, and never leads, not even alone")
    func witness() async throws {
        var configuration = try configuration()
        configuration.isWitness = true
        let service = try await NodeService.start(configuration, logger: logger)
        let tls = try TLSContext(
            certificate: directory.file("client.pem"), key: directory.file("client-key.pem"),
            ca: directory.file("ca.pem"))
        let connection = try await RPCConnection.connect(
            to: "127.0.0.1:\(service.port)", tls: tls, purpose: .client, on: MultiThreadedEventLoopGroup.singleton,
            timeout: .seconds(20))
        let refusal = await #expect(throws: RPCStatus.self) {
            try await connection.call(
                ClientMethods.put, PutRequest(key: [1], value: [1]).encoded(), timeout: .seconds(20))
        }
        #expect(refusal?.message.contains("node 1 is a witness and holds no data") == true)
        #expect(service.status.role == .follower)
        await connection.close()
        await service.stop()
        #expect(await service.untilEnded() == nil)
    }

    @Test("A node whose data was lost is not bootstrapped again")
    func bootstrappedAgain() async throws {
        await (try NodeService.start(try configuration(), logger: logger)).stop()
        try FileManager.default.removeItem(atPath: try configuration().data)
        let error = await #expect(throws: (any Error).self) {
            await (try NodeService.start(try configuration(), logger: logger)).stop()
        }
        #expect(error.map { "\($0)" }?.contains("node 1 has had data there") == true)
    }

    @Test("Every call has its effect, and many concurrent calls do not disturb each other")
    func calls() async throws {
        try await withService { _, client in
            let first = try await client.put([1], [10])
            #expect(first.previousRevision == nil)
            #expect(try await client.put([1], [11]).previousRevision == first.revision)
            #expect(try await client.get([1])?.value == [11])
            #expect(try await client.get([1], .local)?.value == [11])
            #expect(try await client.get([2]) == nil)
            #expect(try await client.compareAndSwap([1], expecting: .value([10]), [12]).isSwapped == false)
            #expect(try await client.compareAndSwap([1], expecting: .value([11]), [12]).isSwapped)
            #expect(try await client.compareAndSwap([2], expecting: .absent, [20]).previousRevision == nil)
            #expect(try await client.delete([2]).revision != nil)
            #expect(try await client.delete([2]) == DeleteResult(revision: nil, previousRevision: nil))

            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in UInt8(0)..<200 {
                    group.addTask { _ = try await client.put([3, number], [number]) }
                }
                try await group.waitForAll()
            }
            let page = try await client.range(from: [3], upTo: [4])
            #expect(page.entries.map(\.value) == (UInt8(0)..<200).map { [$0] })
            #expect(Set(page.entries.map(\.revision)).count == 200)
            #expect(try await client.range(from: [3], limit: 7).entries.count == 7)
            #expect(try await client.range(from: [3], limit: 7).hasMore)
        }
    }

    @Test("Size limits are checked before replication, and the largest allowed size is accepted")
    func limits() async throws {
        var small = try configuration()
        small.maximumValueBytes = 1000
        try await withService(small) { service, client in
            _ = try await client.put([1], [UInt8](repeating: 1, count: 1000))
            let last = service.status.last
            for (key, value, part) in [
                ([1], [UInt8](repeating: 1, count: 1001), "the value has 1001 bytes, the limit is 1000"),
                ([], [], "the key is empty"), ([UInt8](repeating: 1, count: 8193), [], "the key has 8193 bytes"),
            ] {
                do throws(RaftClientError) {
                    _ = try await client.put(key, value)
                    Issue.record("\(part): taken")
                } catch {
                    #expect(error.code == .refused)
                    #expect(error.message.contains(part), "\(error.message)")
                }
            }
            #expect(service.status.last == last)
        }
    }

    @Test("A range larger than one answer arrives whole, and the largest values are accepted")
    func largeRange() async throws {
        try await withService { _, client in
            let value = [UInt8](repeating: 7, count: 1_572_864)
            for key in UInt8(0)..<4 { _ = try await client.put([key], value) }
            #expect(try await client.compareAndSwap([0], expecting: .value(value), value).isSwapped)
            let all = try await client.range()
            #expect(!all.hasMore && all.entries.allSatisfy { $0.value == value })
            let some = try await client.range(limit: 3)
            #expect(some.hasMore && some.entries.count == 3)
            let keys = all.entries.map(\.key)
            #expect(keys == [[0], [1], [2], [3]])
        }
    }

    @Test("Two values that do not fit into one command are refused with an alternative")
    func pairLimit() async throws {
        var large = try configuration()
        large.maximumValueBytes = ServerConfiguration.largestMaximumValueBytes
        try await withService(large) { _, client in
            let value = [UInt8](repeating: 7, count: 1_975_000)
            _ = try await client.put([1], value)
            do throws(RaftClientError) {
                _ = try await client.compareAndSwap([1], expecting: .value(value), value)
                Issue.record("taken")
            } catch {
                #expect(error.code == .refused)
                #expect(error.message.contains("3950000 bytes together, the limit is 3931136"), "\(error.message)")
            }
            let largest = [UInt8](repeating: 8, count: ServerConfiguration.largestMaximumValueBytes)
            _ = try await client.put([1], largest)
            let found = try await client.get([1])
            #expect(found?.value == largest)
        }
    }

    @Test("A restarted node finds its log and its key-value state again")
    func restart() async throws {
        var revision: UInt64 = 0
        try await withService { _, client in revision = try await client.put([1], [2]).revision }
        var later = try configuration()
        later.firstStart = .refuse
        later.members = nil
        try await withService(later) { _, client in
            let found = try await client.get([1])
            #expect(found == KeyValue(key: [1], value: [2], revision: revision))
        }
    }

    @Test("A lost key-value state is rebuilt from the log")
    func lostState() async throws {
        try await withService { _, client in
            for key in UInt8(1)...100 { _ = try await client.put([key], [key]) }
            _ = try await client.delete([50])
        }
        try FileManager.default.removeItem(atPath: directory.file("data/state"))
        try await withService { _, client in
            let keys = try await client.range().entries.map(\.key)
            #expect(keys == (UInt8(1)...100).filter { $0 != 50 }.map { [$0] })
        }
    }

    @Test("Only an administrator can read the status, which shows what the node knows")
    func status() async throws {
        try await withService { service, client in
            _ = try await client.put([1], [2])
            let endpoint = "127.0.0.1:\(service.port)"
            let admin = try self.client("admin", service)
            let status = try await admin.status(of: endpoint)
            #expect(status.id == 1)
            #expect(status.cluster == "test")
            #expect(status.role == "leader")
            #expect(status.leader?.id == 1)
            #expect(status.members == [.init(id: 1, address: "127.0.0.1:9", isVoter: true)])
            #expect(status.commit >= 2)
            #expect(status.stopReason == nil)
            await #expect(throws: RaftClientError.self) { _ = try await client.status(of: endpoint) }
            do throws(RaftClientError) {
                _ = try await admin.put([1], [3])
                Issue.record("an administrator's certificate wrote a key")
            } catch {
                #expect(error.code == .notAuthorized)
            }
            #expect(try await client.get([1])?.value == [2])
            await admin.close()
        }
    }

    @Test("A wrong folder for backups shows in the status as soon as the node has started")
    func backupFolder() async throws {
        var configuration = try configuration()
        configuration.backup = BackupSettings(directory: directory.file("missing"))
        try await withService(configuration) { service, _ in
            let admin = try self.client("admin", service)
            var problem: String?
            try await eventually("the status names a problem") {
                problem = try await admin.status(of: "127.0.0.1:\(service.port)").backups?.problem
                return problem != nil
            }
            #expect(problem?.hasPrefix("there is no folder \(configuration.backup!.directory)") == true)
            await admin.close()
        }
    }

    @Test("A failed start leaves nothing behind, and a correct start works afterwards")
    func failedStarts() async throws {
        #expect(try await failure { $0.node.id = 2 }?.code == .transport)
        #expect(try await failure { $0.node.cluster = "other" }?.code == .transport)
        #expect(
            try await failure {
                $0.tls.certificate = directory.file("client.pem")
                $0.tls.key = directory.file("client-key.pem")
            }?.code == .transport)
        #expect(try await failure { $0.firstStart = .refuse }?.code == .wrongDirectory)
        #expect(try await failure { $0.listen = "127.0.0.1" }?.code == .transport)
        #expect(try await failure { $0.node.heartbeatInterval = .seconds(1) }?.code == .invalidConfiguration)
        #expect(!FileManager.default.fileExists(atPath: directory.file("data")))
        try await withService { _, client in _ = try await client.put([1], [2]) }
        let other = try ClusterConfiguration(voters: [.init(id: 2, address: "127.0.0.1:8")])
        #expect(try await failure { $0.members = other }?.code == .invalidConfiguration)
        try await withService { _, client in
            let found = try await client.get([1])
            #expect(found?.value == [2])
        }
    }
}
