import Foundation
import RaftCodable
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

@Suite("Foundation's Data in commands and states", .live, .timeLimit(.minutes(10)))
struct DataTests {
    private let upload = Files.Upload(contents: Data(repeating: 200, count: 1000))
    private let network = LocalNetwork()
    private let loops = NodeLoops.threads(name: "data")

    private func encoded(in version: ClusterVersion) -> [UInt8] {
        var bytes: [UInt8] = []
        DataForm().using({ version }, { upload.encode(into: &bytes) })
        return bytes
    }

    @Test("It is written as earlier releases read it until the version allows bytes, and both forms are read")
    func forms() throws {
        struct Numbers: ReplicatedCommand, Codable { var contents: [UInt16] }
        var numbers: [UInt8] = []
        Numbers(contents: upload.contents.map(UInt16.init)).encode(into: &numbers)
        #expect(encoded(in: .places) == numbers)
        #expect(encoded(in: .bytes).count < 1020)
        for version in [ClusterVersion.places, .bytes] {
            #expect(try Files.Upload(decoding: encoded(in: version)[...]) == upload)
        }
    }

    @Test("Bytes are used only when every member reads them", arguments: [ClusterVersion.places, .bytes])
    func cluster(oldest: ClusterVersion) async throws {
        var nodes: [RaftNode<Files>] = []
        for id in [1, 2] as [NodeID] {
            var configuration = Configuration(id: id)
            if id == 2 { configuration.supportedVersion = oldest }
            configuration.maximumCommandBytes = 3000
            nodes.append(
                try RaftNode(
                    configuration: configuration, machine: Files(), store: MemoryLogStore(),
                    transport: network.transport(for: id, on: loops.loop), loops: loops,
                    bootstrap: ClusterConfiguration(voters: [1, 2].map { .init(id: $0, address: "local:\($0)") }),
                    snapshots: MemorySnapshotStore()))
        }
        for node in nodes { try await node.start() }
        let options = ProposalOptions(timeout: .seconds(60), forwarding: .toLeader())
        let first = nodes[0]
        _ = try await first.untilLeader()
        #expect(try await first.propose(upload, options: options) == 1000)
        // As numbers, this one is too large.
        let large = Files.Upload(contents: Data(repeating: 200, count: 2000))
        if oldest == .bytes {
            while first.status.clusterVersion < .bytes { try await Task.sleep(for: .milliseconds(5)) }
            #expect(try await first.propose(large, options: options) == 2000)
            #expect(try await first.triggerSnapshot().byteCount < 2100)
        } else {
            try await Task.sleep(for: .milliseconds(500))
            let error = await #expect(throws: RaftError.self) { try await first.propose(large, options: options) }
            #expect(error?.code == .tooLarge)
            #expect(try await first.triggerSnapshot().byteCount > 2000)
        }
        for node in nodes { await node.stop() }
    }
}
