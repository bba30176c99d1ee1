import RaftEtcd
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Transactions of etcd's clients", .live, .timeLimit(.minutes(20)))
struct EtcdTransactionTests {
    private static let put = EtcdOperation.put(EtcdPutRequest(key: [1], value: [7]))
    private static let delete = EtcdOperation.delete(EtcdDeleteRequest(.range([1], upTo: [3])))
    private static func nested(_ success: EtcdOperation..., failure: [EtcdOperation] = []) -> EtcdOperation {
        .transaction(EtcdTransaction(success: success, failure: failure))
    }

    @Test("A transaction compares, changes and reads; one that changes nothing has the revision of its state")
    func swap() async throws {
        let lab = try await EtcdLab()
        let request = EtcdTransaction(
            [EtcdComparison(.single([1]), .createRevision(0))], success: [Self.put],
            failure: [.range(EtcdRangeRequest(.single([1])))])
        let won = try await lab.transact(request)
        #expect(won.succeeded && won.results == [.put(EtcdPutResponse(revision: won.revision))])
        let lost = try await lab.transact(request)
        guard case .range(let found)? = lost.results.first else { return #expect(Bool(false), "\(lost)") }
        #expect(!lost.succeeded && found.entries.first?.value == [7] && found.count == 1)
        let end = try await lab.range().revision
        #expect(lost.revision >= won.revision && lost.revision <= end)
        await lab.stop()
    }

    @Test(
        "Reads of a transaction have the revision of the state that they show: before its first change, an earlier one")
    func revisionsOfReads() async throws {
        let lab = try await EtcdLab()
        let before = try await lab.put([1]).revision
        let read = EtcdOperation.range(EtcdRangeRequest(.single([1])))
        let nothing = EtcdOperation.delete(EtcdDeleteRequest(.single([9])))
        func revisions(_ operations: EtcdOperation...) async throws -> (own: Int64, reads: [Int64]) {
            let response = try await lab.transact(EtcdTransaction(success: operations))
            func reads(_ response: EtcdTransactionResponse) -> [Int64] {
                response.results.flatMap { result -> [Int64] in
                    switch result {
                    case .range(let found): [found.revision]
                    case .transaction(let inner): reads(inner)
                    case .put, .delete: []
                    }
                }
            }
            return (response.revision, reads(response))
        }
        let (own, reads) = try await revisions(read, nothing, read, Self.nested(read, Self.put, read), read)
        #expect(reads.count == 5 && reads.prefix(3).allSatisfy { before <= $0 && $0 < own })
        #expect(reads.suffix(2) == [own, own])
        let unchanged = try await revisions(read, nothing)
        #expect(unchanged.reads.allSatisfy { $0 >= own })
        await lab.stop()
    }

    @Test("A condition holds for every key of its range, and can be about a lease")
    func comparisons() async throws {
        let lab = try await EtcdLab()
        let lease = try await lab.grant(seconds: 60).id
        _ = try await lab.put([1], [5]) { $0.lease = lease }
        _ = try await lab.put([2], [6]) { $0.lease = lease }
        let all = EtcdKeys.from([0])
        let cases: [(EtcdComparison, Bool)] = [
            (EtcdComparison(all, .lease(lease)), true),
            (EtcdComparison(all, .lease(0), .notEqual), true),
            (EtcdComparison(all, .value([5])), false),
            (EtcdComparison(all, .value([4]), .greater), true),
            (EtcdComparison(all, .version(-1), .greater), true),
            (EtcdComparison(all, .modRevision(-1), .less), false),
            (EtcdComparison(.from([3]), .createRevision(0)), true),
            (EtcdComparison(.from([3]), .value([]), .notEqual), false),
        ]
        for (comparison, holds) in cases {
            let read = try await lab.transact(EtcdTransaction([comparison]))
            #expect(read.succeeded == holds, "\(comparison)")
            let write = try await lab.transact(
                EtcdTransaction([comparison], success: [.put(EtcdPutRequest(key: [0], value: [9]))]))
            #expect(write.succeeded == holds, "\(comparison)")
            _ = try await lab.delete(.single([0]))
        }
        await lab.stop()
    }

    @Test("Transactions within a transaction compare the state before it, and their changes have its revision")
    func inner() async throws {
        let lab = try await EtcdLab()
        let isAbsent = EtcdComparison(.single([1]), .version(0))
        let sorted = {
            var request = EtcdRangeRequest(.from([0]))
            request.order = .descending
            return request
        }()
        let response = try await lab.transact(
            EtcdTransaction(success: [
                Self.put,
                .transaction(
                    EtcdTransaction([isAbsent], success: [.put(EtcdPutRequest(key: [2], value: [8]))])),
                .range(sorted),
            ]))
        guard case .transaction(let inner) = response.results[1], case .range(let found) = response.results[2] else {
            return #expect(Bool(false), "\(response)")
        }
        #expect(inner.succeeded && inner.results == [.put(EtcdPutResponse(revision: response.revision))])
        #expect(found.entries.map(\.key) == [[2], [1]])
        #expect(found.entries.allSatisfy { $0.modRevision == response.revision })
        await lab.stop()
    }

    @Test("A transaction that only reads can read several past revisions")
    func past() async throws {
        let lab = try await EtcdLab()
        var reads: [EtcdOperation] = []
        for value in 1...3 as ClosedRange<UInt8> {
            var request = EtcdRangeRequest(.single([1]))
            request.revision = try await lab.put([1], [value]).revision
            reads.append(.range(request))
        }
        let response = try await lab.transact(EtcdTransaction(success: reads))
        let values = response.results.map { result in
            if case .range(let found) = result { found.entries.first?.value } else { nil as [UInt8]? }
        }
        #expect(values == [[1], [2], [3]])
        await lab.stop()
    }

    @Test("A transaction that could set a key twice, or set and delete it, is refused")
    func duplicates() async throws {
        let lab = try await EtcdLab()
        let (put, delete) = (Self.put, Self.delete)
        let refused: [[EtcdOperation]] = [
            [put, put], [put, delete], [delete, put], [put, Self.nested(put)], [delete, Self.nested(put)],
            [Self.nested(put), Self.nested(failure: [put])], [Self.nested(delete), Self.nested(put)],
        ]
        for operations in refused {
            await #expect(throws: EtcdError.duplicateKey, "\(operations)") {
                try await lab.transact(EtcdTransaction(success: operations))
            }
            await #expect(throws: EtcdError.duplicateKey, "\(operations)") {
                try await lab.transact(EtcdTransaction(failure: operations))
            }
        }
        // Only one of two lists is executed, and deletions may overlap.
        _ = try await lab.transact(EtcdTransaction(success: [put], failure: [put]))
        _ = try await lab.transact(EtcdTransaction(success: [Self.nested(put, failure: [put])]))
        _ = try await lab.transact(EtcdTransaction(success: [delete, delete]))
        await lab.stop()
    }
}
