import Raft
import RaftClient
import RaftEtcd
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("The key-value state behind etcd's interface", .live, .timeLimit(.minutes(20)))
struct EtcdStoreTests {
    @Test("A write is forwarded in the name of its own caller and method, whoever wrote before")
    func forwardedCallers() async throws {
        let lab = try await EtcdLab()
        let (put, delete) = (ClientMethods.put, ClientMethods.delete)
        for (name, method) in [("a", put), ("a", put), ("b", put), ("b", delete), ("a", delete)] {
            let caller = lab.store.forwardedCaller(try Principal(cluster: "c", role: .client, name: name), method)
            #expect(caller == ForwardedCaller(identity: "raft://c/client/\(name)", method: method.name))
        }
        await lab.node.stop()
    }

    @Test("Keys have the revisions, versions and counts that clients of etcd expect")
    func keys() async throws {
        let lab = try await EtcdLab()
        let first = try await lab.put([1]).revision
        let second = try await lab.put([1], [2]).revision
        let third = try await lab.put([2]).revision
        let all = try await lab.range()
        #expect(first < second && second < third && all.revision >= third && all.count == 2)
        let entry = EtcdKeyValue(key: [1], value: [2], createRevision: first, modRevision: second, version: 2)
        #expect(all.entries.first == entry)
        let one = try await lab.range(.single([1])) { $0.isSerializable = true }
        #expect(one.entries == [entry] && one.count == 1 && !one.hasMore)
        let none = try await lab.range(.single([9]))
        #expect(none.entries.isEmpty && none.count == 0)
        await lab.stop()
    }

    @Test("A range is filtered, sorted and cut off in this order, and counted before all of that")
    func selection() async throws {
        let lab = try await EtcdLab()
        let first = try await lab.put([2]).revision
        _ = try await lab.put([3])
        let last = try await lab.put([1]).revision
        func keys(_ change: (inout EtcdRangeRequest) -> Void) async throws -> [UInt8] {
            let found = try await lab.range(.from([0]), change)
            #expect(found.count == 3)
            return found.entries.flatMap(\.key)
        }
        let limited = try await lab.range { $0.limit = 2 }
        #expect(limited.entries.map(\.key) == [[1], [2]] && limited.hasMore && limited.count == 3)
        let exact = try await lab.range { $0.limit = 3 }
        #expect(!exact.hasMore)
        let newest = try await lab.range {
            $0.target = .modRevision
            $0.order = .descending
            $0.limit = 1
            $0.maximumModRevision = last - 1
        }
        #expect(newest.entries.map(\.key) == [[3]] && newest.hasMore && newest.count == 3)
        #expect(try await keys { $0.target = .createRevision } == [2, 3, 1])
        #expect(try await keys { $0.order = .descending } == [3, 2, 1])
        #expect(try await keys { $0.minimumCreateRevision = first + 1 } == [1, 3])
        #expect(try await keys { $0.maximumModRevision = -1 } == [])
        #expect(try await keys { $0.wantsCountOnly = true } == [])
        let names = try await lab.range { $0.wantsKeysOnly = true }
        #expect(names.entries.map(\.key) == [[1], [2], [3]] && names.entries.allSatisfy { $0.value.isEmpty })
        await lab.stop()
    }

    @Test("A range has all of its keys, however many there are")
    func wholeRange() async throws {
        let lab = try await EtcdLab()
        for first in 0..<4 {
            let puts = (0..<3000).map { number in
                EtcdOperation.put(
                    EtcdPutRequest(key: [UInt8(first), UInt8(number / 256), UInt8(number % 256)], value: []))
            }
            _ = try await lab.transact(EtcdTransaction(success: puts))
        }
        let all = try await lab.range()
        #expect(all.entries.count == 12_000 && all.count == 12_000 && !all.hasMore)
        let read = try await lab.transact(EtcdTransaction(success: [.range(EtcdRangeRequest(.from([0])))]))
        guard case .range(let inner)? = read.results.first else { return #expect(Bool(false), "\(read)") }
        #expect(inner.entries == all.entries && inner.count == 12_000)
        await lab.stop()
    }

    @Test("A past revision can be read until it is compacted; compaction keeps the given one")
    func past() async throws {
        let lab = try await EtcdLab()
        let first = try await lab.put([1], [1]).revision
        let second = try await lab.put([1], [2]).revision
        _ = try await lab.delete(.single([1]))
        let old = try await lab.range(.single([1])) { $0.revision = first }
        #expect(old.entries.map(\.value) == [[1]] && old.revision > second)
        #expect(try await lab.compact(second) >= second)
        #expect(try await lab.range { $0.revision = second }.entries.map(\.value) == [[2]])
        await #expect(throws: EtcdError.compacted) { try await lab.range { $0.revision = first } }
        await #expect(throws: EtcdError.compacted) { try await lab.compact(second) }
        await #expect(throws: EtcdError.futureRevision) { try await lab.range { $0.revision = old.revision + 1000 } }
        await #expect(throws: EtcdError.futureRevision) { try await lab.compact(old.revision + 1000) }
        await lab.stop()
    }

    @Test("A put returns the previous contents and keeps the value or the lease, as requested")
    func puts() async throws {
        let lab = try await EtcdLab()
        let lease = try await lab.grant(seconds: 60).id
        #expect(try await lab.put([1], [5]) { $0.lease = lease }.previous == nil)
        let touched = try await lab.put([1], []) {
            $0.keepsValue = true
            $0.keepsLease = true
            $0.wantsPrevious = true
        }
        #expect(touched.previous?.value == [5] && touched.previous?.version == 1)
        let now = try await lab.range(.single([1])).entries.first
        #expect(now?.value == [5] && now?.lease == lease && now?.modRevision == touched.revision)
        await #expect(throws: EtcdError.keyNotFound) { try await lab.put([2], []) { $0.keepsValue = true } }
        await #expect(throws: EtcdError.keyNotFound) { try await lab.put([2], [1]) { $0.keepsLease = true } }
        await #expect(throws: EtcdError.leaseNotFound) { try await lab.put([2]) { $0.lease = lease + 99 } }
        let large = [UInt8](repeating: 0, count: 101)
        await #expect(throws: EtcdError.requestTooLarge) { try await lab.put([3], large) }
        await #expect(throws: EtcdError.requestTooLarge) { try await lab.put([3], large) { $0.wantsPrevious = true } }
        await lab.stop()
    }

    @Test("Requests wait for a leader, unless their caller requires that there is one")
    func leaderless() async throws {
        let network = LocalNetwork()
        let first = try await EtcdLab(id: 1, of: [1, 2], on: network)
        var strict = first.caller
        strict.requiresLeader = true
        let request = EtcdPutRequest(key: [1], value: [1])
        await #expect(throws: EtcdError.noLeader) {
            _ = try await first.answer { first.store.put(request, for: strict, answer: $0) }
        }
        let succeeded = Locked<[Bool]>([])
        first.store.put(request, for: first.caller) { result in
            succeeded.withLock { $0.append((try? result.get()) != nil) }
        }
        first.store.range(EtcdRangeRequest(.single([1])), for: first.caller) { result in
            succeeded.withLock { $0.append((try? result.get()) != nil) }
        }
        let second = try await EtcdLab(id: 2, of: [1, 2], on: network)
        while succeeded.withLock({ $0.count }) < 2 { try await Task.sleep(for: .milliseconds(1)) }
        #expect(succeeded.withLock { $0 } == [true, true])
        await first.stop()
        await second.stop()
    }

    @Test("A member that does not lead asks the leader to change the members")
    func members() async throws {
        let network = LocalNetwork()
        let labs = [
            try await EtcdLab(id: 1, of: [1, 2], on: network), try await EtcdLab(id: 2, of: [1, 2], on: network),
        ]
        for lab in labs { _ = try await lab.node.untilLeader(within: .seconds(30)) }
        for lab in labs {
            await #expect(throws: EtcdError.memberNotFound) {
                _ = try await lab.answer { lab.store.changeMembers(.remove(9), for: lab.caller, answer: $0) }
            }
        }
        #expect(labs.flatMap { $0.leaderCalls.withLock { $0 } } == ["raft.admin.v1.Node/ChangeMembership"])
        for lab in labs { await lab.stop() }
    }

    @Test("Long keys can be set, read and deleted")
    func longKeys() async throws {
        let lab = try await EtcdLab()
        let key = [UInt8](repeating: 7, count: 8192)
        let revision = try await lab.put(key, [1]).revision
        #expect(try await lab.range(.single(key)).entries.map(\.modRevision) == [revision])
        #expect(try await lab.delete(.single(key)).count == 1)
        let refused = await #expect(throws: RPCStatus.self) { try await lab.put(key + [7]) }
        #expect(refused?.code == .invalidArgument)
        await lab.stop()
    }

    @Test("A deletion says how many keys there were, and returns them if that is requested")
    func deletions() async throws {
        let lab = try await EtcdLab()
        for key in 1...4 as ClosedRange<UInt8> { _ = try await lab.put([key], [key]) }
        #expect(try await lab.delete(.single([1])).count == 1)
        let last = try await lab.range().revision
        let nothing = try await lab.delete(.single([1]))
        #expect(nothing.count == 0 && nothing.revision >= last)
        let gone = try await lab.delete(.range([2], upTo: [4]), wantsPrevious: true)
        #expect(gone.count == 2 && gone.previous.map(\.value) == [[2], [3]] && gone.revision > last)
        #expect(try await lab.range().entries.map(\.key) == [[4]])
        await lab.stop()
    }

    @Test("A lease is granted, kept alive and revoked; it tells its time and its keys; an unknown one has etcd's error")
    func leases() async throws {
        let lab = try await EtcdLab()
        let lease = try await lab.grant(seconds: 30)
        #expect(try await lab.grant(seconds: 60, id: 77) == EtcdLease(id: 77, seconds: 60))
        await #expect(throws: EtcdError.leaseExists) { try await lab.grant(seconds: 60, id: 77) }
        for key in [[2], [1]] as [[UInt8]] { _ = try await lab.put(key) { $0.lease = 77 } }
        let all: [Int64] = try await lab.answer { lab.store.leases(for: lab.caller, answer: $0) }
        #expect(Set(all) == [lease.id, 77])

        func times(_ id: Int64, withKeys: Bool) async throws -> EtcdLeaseTimes? {
            try await lab.answer { lab.store.leaseTimeToLive(id, withKeys: withKeys, for: lab.caller, answer: $0) }
        }
        let known = try await times(77, withKeys: true)
        #expect(known?.grantedSeconds == 60 && known?.keys == [[1], [2]])
        #expect((known?.remainingSeconds).map { (0...60).contains($0) } == true)
        #expect(try await times(77, withKeys: false)?.keys == [])
        #expect(try await times(78, withKeys: true) == nil)

        func keep(_ id: Int64) async throws -> Int64? {
            try await lab.answer { lab.store.keepLeaseAlive(id, for: lab.caller, answer: $0) }
        }
        #expect(try await keep(lease.id) == 30)
        #expect(try await keep(78) == nil)
        func revoke() async throws -> Int64 {
            try await lab.answer { lab.store.revokeLease(77, for: lab.caller, answer: $0) }
        }
        _ = try await revoke()
        #expect(try await lab.range().entries.isEmpty)
        await #expect(throws: EtcdError.leaseNotFound) { try await revoke() }
        await lab.stop()
    }

    @Test("A command that some member is too old for has an error after which clients try again")
    func oldMembers() {
        #expect(RPCStatus(etcd: RaftError(.unsupportedByMembers, "update them")).code == .unavailable)
    }
}
