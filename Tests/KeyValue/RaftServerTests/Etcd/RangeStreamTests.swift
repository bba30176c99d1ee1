import Foundation
import Raft
import RaftKeyValue
import RaftKeyValueModel
import RaftTransport
import TestSupport
import Testing

@testable import RaftEtcd
@testable import RaftServer

@Suite("Ranges in parts", .live, .timeLimit(.minutes(20)))
struct RangeStreamTests {
    /// The fields of a response, or of several merged ones.
    private struct Fields: Equatable {
        var headers: [ArraySlice<UInt8>] = []
        var entries: [ArraySlice<UInt8>] = []
        var numbers: [UInt32: UInt64] = [:]

        init(_ bytes: [UInt8]) {
            var reader = WireReader(bytes[...])
            while let field = reader.next() {
                switch field.value {
                case .bytes(let bytes): if field.number == 1 { headers.append(bytes) } else { entries.append(bytes) }
                case .varint(let number), .fixed(let number): numbers[field.number] = number
                }
            }
        }
    }

    /// Five keys, of which two fit into a part; the last one is larger than a part.
    private func filled() async throws -> EtcdLab {
        let lab = try await EtcdLab(maximumValueBytes: 2 << 20)
        for key: UInt8 in 1...5 {
            _ = try await lab.put([key], Array(repeating: key, count: key < 5 ? 350_000 : 1 << 20))
        }
        return lab
    }

    private func request(from: UInt8 = 1, upTo: [UInt8] = [0], _ numbers: [UInt32: Int64] = [:]) -> [UInt8] {
        var writer = WireWriter()
        writer.put(1, [from])
        writer.put(2, upTo)
        for (field, number) in numbers { writer.put(field, number) }
        return writer.bytes
    }

    private func whole(_ request: [UInt8], _ lab: EtcdLab) async throws -> [UInt8] {
        let decoded = try EtcdRangeRequest(decoding: request)
        return try await lab.answer { lab.store.encodedRange(decoded, for: lab.caller, answer: $0) }
    }

    /// - Parameter meanwhile: runs after the first part.
    private func parts(
        _ request: [UInt8], _ lab: EtcdLab, meanwhile: () async throws -> Void = {}
    ) async throws -> [[UInt8]] {
        let (outputs, feed) = AsyncStream.makeStream(of: MessageStream.Output.self)
        let handler = RangeStream(MessageStream(lab.caller, slot: nil) { feed.yield($0) }, lab.store)
        defer { handler.ended() }
        handler.received(request)
        handler.receivedAll()
        var parts: [[UInt8]] = []
        for await output in outputs {
            switch output {
            case .end(let error?): throw error
            case .end(nil): return parts
            case .message(let bytes):
                parts.append(Array(try #require(Fields(bytes).headers.first)))
                if parts.count == 1 { try await meanwhile() }
                handler.messageLeft()
            }
        }
        throw CancellationError()
    }

    /// Compares as `Data`, because debug builds take long for large arrays.
    private func isSame(_ parts: [[UInt8]], _ whole: [UInt8]) -> Bool {
        let (merged, wanted) = (Fields(parts.reduce([], +)), Fields(whole))
        return merged.headers == wanted.headers && merged.numbers == wanted.numbers
            && merged.entries.map { Data($0) } == wanted.entries.map { Data($0) }
    }

    @Test("The parts merge into the answer of Range, and only the last has a header and a count")
    func merging() async throws {
        let lab = try await filled()
        let (limit, revision, keysOnly, countOnly): (UInt32, UInt32, UInt32, UInt32) = (3, 4, 8, 9)
        let third = try #require(try await lab.range(.single([3])).entries.first).modRevision
        let cases: [([UInt8], counts: [Int])] = [
            (request(), [2, 2, 1]), (request(upTo: [4]), [2, 1]), (request(from: 5, upTo: []), [1]),
            (request(from: 9), [0]), (request([limit: 2]), [2]), (request([limit: 3]), [2, 1]),
            (request([limit: 5]), [2, 2, 1]), (request([revision: third]), [2, 1]), (request([keysOnly: 1]), [5]),
            (request([countOnly: 1]), [0]), (request([revision: third, limit: 1]), [1]),
        ]
        for (request, counts) in cases {
            let parts = try await parts(request, lab)
            let isWhole = isSame(parts, try await whole(request, lab))
            #expect(isWhole, "\(request)")
            #expect(parts.map { Fields($0).entries.count } == counts)
            #expect(parts.dropLast().map(Fields.init).allSatisfy { $0.headers.isEmpty && $0.numbers.isEmpty })
        }
        await lab.stop()
    }

    @Test("Changes during a stream affect neither its keys nor the revision in its header")
    func changes() async throws {
        let lab = try await filled()
        let before = try await whole(request(), lab)
        let parts = try await parts(request(), lab) {
            _ = try await (lab.put([3]), lab.put([3, 0]), lab.delete(.single([4])))
        }
        let isUnchanged = isSame(parts, before)
        #expect(isUnchanged)
        await lab.stop()
    }

    @Test("A stream fails when its revision is compacted, or its caller loses the permission")
    func failures() async throws {
        let lab = try await filled()
        await #expect(throws: EtcdError.compacted) {
            try await parts(request(), lab) { _ = try await lab.compact(lab.put([6]).revision) }.count
        }
        await #expect(throws: EtcdError.permissionDenied) {
            try await parts(request(), lab) { try await lab.change(.addUser("a"), .enforce(true)) }.count
        }
        await lab.stop()
    }

    @Test("A stream refuses to sort, to filter, and to read the future")
    func refusals() async throws {
        let lab = try await EtcdLab()
        for field: UInt32 in [5, 6, 10, 11, 12, 13] {
            let error = await #expect(throws: RPCStatus.self) { try await parts(request([field: 2]), lab) }
            #expect(error?.code == .unimplemented)
        }
        await #expect(throws: EtcdError.futureRevision) { try await parts(request([4: 1000]), lab) }
        await lab.stop()
    }
}
