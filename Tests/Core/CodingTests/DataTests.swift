import Foundation
import TestSupport
import Testing

@testable import Raft

private struct Files: StateMachine, Codable {
    struct Upload: ReplicatedCommand, Codable, Equatable { var contents: Data }
    var last = Data()
    mutating func apply(_ upload: Upload, at id: LogID) -> Int {
        last = upload.contents
        return last.count
    }
}

@Suite("Foundation's Data in commands and states")
struct DataTests {
    private let upload = Files.Upload(contents: Data(repeating: 200, count: 1000))

    @Test("It is written as bytes, and also read from the list of numbers that earlier releases have stored")
    func forms() throws {
        struct Numbers: ReplicatedCommand, Codable { var contents: [UInt16] }
        var numbers: [UInt8] = []
        Numbers(contents: upload.contents.map(UInt16.init)).encode(into: &numbers)
        var bytes: [UInt8] = []
        upload.encode(into: &bytes)
        #expect(bytes.count < 1020 && numbers.count > 1800)
        for form in [bytes, numbers] {
            for rules in [CodingMode.stored, .earlier] {
                #expect(try rules.run { try Files.Upload(decoding: form[...]) } == upload)
            }
            #expect(try CodedValue.state(Files.Upload.self, from: form) == upload)
        }
    }

    @Test("A new cluster has bytes in its first command and its snapshots, even under a hold")
    func cluster() throws {
        let (loop, network) = (ManualLoop(), LocalNetwork())
        let loops = NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop)
        var nodes: [RaftNode<Files>] = []
        for id in [1, 2] as [NodeID] {
            var configuration = Configuration(id: id)
            configuration.raisesClusterVersion = false
            configuration.maximumCommandBytes = 3000
            nodes.append(
                try RaftNode(
                    configuration: configuration, machine: Files(), store: MemoryLogStore(),
                    transport: network.transport(for: id, on: loops.loop), loops: loops,
                    bootstrap: ClusterConfiguration(voters: [1, 2].map { .init(id: $0, address: "local:\($0)") }),
                    snapshots: MemorySnapshotStore(), peers: MemoryPeerMemory()))
        }
        func settle<Value: Sendable>(_ call: (@escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void) throws
            -> Value
        {
            let result = Locked<Result<Value, RaftError>?>(nil)
            call { outcome in result.withLock { $0 = outcome } }
            loop.advance(.seconds(20))
            return try #require(result.withLock { $0 }).get()
        }
        func propose(_ upload: Files.Upload) throws -> Int {
            try settle { nodes[0].propose(upload, options: .init(forwarding: .toLeader()), completion: $0) }
        }
        for node in nodes { try settle { node.start(completion: $0) } }
        // As numbers, this one would be too large.
        let large = Files.Upload(contents: Data(repeating: 200, count: 2000))
        #expect(try propose(large) == 2000)
        let snapshot = try settle { nodes[0].triggerSnapshot(completion: $0) }
        #expect(snapshot.byteCount < 2100)
        for node in nodes { try settle { node.stop(completion: $0) } }
    }
}
