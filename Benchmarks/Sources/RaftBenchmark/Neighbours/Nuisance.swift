internal import Benchmarking
internal import Foundation
internal import RaftClient

/// One thing that a neighbour does, again and again.
struct Nuisance: Sendable {
    typealias Step = @Sendable (Neighbour, _ size: Int) throws -> Void

    let name: String
    /// The size at the limit, and what it counts.
    let size: Int
    let unit: String
    /// Runs once, and is not measured.
    var prepare: Step = { _, _ in }
    /// One round, which leaves the node ready for the next one.
    let round: @Sendable (Neighbour, _ size: Int) async throws -> Void

    /// The default limit for a value.
    private static let largeValue = [UInt8](repeating: 7, count: 3 << 19)
    private static let watch = "/etcdserverpb.Watch/Watch"

    /// Runs blocking work on a thread of its own, so that the tasks of the quiet client need not wait for it.
    static func onThread(_ work: @escaping @Sendable () throws -> Void) async throws {
        try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread { continuation.resume(with: Result(catching: work)) }
        }
    }

    private static func etcd(
        _ name: String, _ size: Int, _ unit: String, prepare: @escaping Step = { _, _ in }, round: @escaping Step
    ) -> Nuisance {
        Nuisance(name: name, size: size, unit: unit, prepare: prepare) { neighbour, size in
            try await onThread { try round(neighbour, size) }
        }
    }

    static let all = calls + watches + changes

    private static let calls: [Nuisance] = [
        etcd("puts", 1024, "puts of 1.5 MiB at once") { try $0.call("KV/Put", .put("big", largeValue), count: $1) },
        Nuisance(name: "own-puts", size: 1024, unit: "the same in our protocol") { neighbour, size in
            try await neighbour.callOwn(count: size) { client, _ in _ = try await client.put([1], largeValue) }
        },
        Nuisance(name: "own-gets", size: 1024, unit: "gets of 1.5 MiB at once, in our protocol") { neighbour, _ in
            try neighbour.call("KV/Put", .put("big", largeValue))
        } round: { neighbour, size in
            try await neighbour.callOwn(count: size) { client, _ in _ = try await client.get("big") }
        },
        etcd("ranges", 300, "reads of 32 MB at once") { neighbour, _ in
            try neighbour.fill("big", count: 32, valueBytes: 1_000_000)
        } round: {
            try $0.call("KV/Range", .folder("big"), count: $1)
        },
        etcd("many-keys", 500_000, "keys, read 8 times at once") {
            try $0.fill("small", count: $1, valueBytes: 16)
        } round: { neighbour, _ in
            try neighbour.call("KV/Range", .folder("small"), count: 8)
        },
        etcd("unread-ranges", 100, "connections that leave 32 MB unread") { neighbour, _ in
            try neighbour.fill("big", count: 32, valueBytes: 1_000_000)
        } round: { neighbour, size in
            let connections = try (0..<size).map { _ in try neighbour.connect() }
            for connection in connections {
                try connection.begin("/etcdserverpb.KV/Range", EtcdRequest.folder("big").framed, reads: false)
            }
            idle(connections)
        },
        etcd("json", 690_000, "unknown fields in a JSON body") { neighbour, size in
            let connection = try neighbour.connect()
            let body = Array((#"{"key":"YQ==""# + String(repeating: #","x":0"#, count: size) + "}").utf8)
            let call = try connection.begin("/v3/kv/range", body, type: "application/json")
            try neighbour.finish([call], on: connection, status: 200)
        },
    ]

    private static let watches: [Nuisance] = [
        etcd("watches", 20_000, "watches of prefixes, which end at once") { neighbour, size in
            let connection = try neighbour.connect()
            let call = try connection.begin(
                watch, (0..<size).flatMap { EtcdRequest.watch("w\($0)").framed }, ends: false)
            try neighbour.expect(size, from: call, on: connection)
        },
        etcd("fan-out", 20_000, "watches of one prefix, and 10 puts") { neighbour, size in
            let connection = try neighbour.connect()
            let call = try connection.begin(
                watch, (0..<size).flatMap { _ in EtcdRequest.watch("w").framed }, ends: false)
            for count in 1...10 {
                try neighbour.expect(size * count, from: call, on: connection)
                try neighbour.call("KV/Put", .put("w/key", [1]))
            }
            try neighbour.expect(size * 11, from: call, on: connection)
        },
        etcd("unread-watches", 1000, "streams that leave 64 MB of events unread") { neighbour, _ in
            try neighbour.fill("big", count: 64, valueBytes: 1_000_000)
        } round: { neighbour, size in
            let connections = try (0..<max(1, size / 10)).map { _ in try neighbour.connect() }
            for number in 0..<size {
                let request = EtcdRequest.watch("big", from: 1 + number % 32).framed
                try connections[number % connections.count].begin(watch, request, ends: false, reads: false)
            }
            idle(connections)
        },
        etcd("lock-queue", 10_000, "calls that wait for one lock, and get it") { try queue($0, count: $1) },
    ]

    private static let changes: [Nuisance] = [
        etcd("deletion", 100, "MB, written and then deleted at once") { neighbour, size in
            try neighbour.fill("big", count: size * 10, valueBytes: 100_000)
            try neighbour.call("KV/DeleteRange", .folder("big"))
        },
        etcd("lease-keys", 250_000, "keys of a lease, which then ends") { neighbour, size in
            try neighbour.call("Lease/LeaseGrant", .grant(lease: 1))
            try neighbour.fill("leased", count: size, valueBytes: 16, lease: 1)
            try neighbour.call("Lease/LeaseRevoke", EtcdRequest().with(1, 1))
        },
        etcd("leases", 100_000, "leases, granted, listed and ended") { neighbour, size in
            try neighbour.call("Lease/LeaseGrant", count: size) { EtcdRequest.grant(lease: $0 + 1).framed }
            try neighbour.call("Lease/LeaseLeases", EtcdRequest())
            try neighbour.call("Lease/LeaseRevoke", count: size) { EtcdRequest().with(1, $0 + 1).framed }
        },
    ]

    /// Keeps connections alive for three seconds.
    private static func idle(_ connections: [BareHTTP2Client]) {
        let end = ContinuousClock.now + .seconds(3)
        while ContinuousClock.now < end {
            for connection in connections {
                let turnEnd = ContinuousClock.now + .milliseconds(1)
                connection.run { ContinuousClock.now > turnEnd }
            }
        }
    }

    /// Lets calls wait for one lock, and releases it whenever one has it.
    private static func queue(_ neighbour: Neighbour, count: Int) throws {
        try neighbour.call("Lease/LeaseGrant", count: count) { EtcdRequest.grant(lease: $0 + 1).framed }
        let (releaser, step) = (try neighbour.connect(), Neighbour.callsPerConnection - 1)
        let groups = try stride(from: 1, through: count, by: step).map { first in
            let connection = try neighbour.connect()
            let calls = try (first...min(first + step - 1, count)).map { lease in
                (
                    lease,
                    try connection.begin("/v3lockpb.Lock/Lock", EtcdRequest().with(1, "lock").with(2, lease).framed)
                )
            }
            // Answered after the writes of these calls, so that they get the lock in the order of their leases.
            let last = try connection.begin("/etcdserverpb.KV/Put", EtcdRequest.put("other", []).framed)
            try neighbour.finish([last], on: connection)
            return (connection, calls)
        }
        for (connection, calls) in groups {
            for (lease, call) in calls {
                try neighbour.finish([call], on: connection)
                let end = try releaser.begin("/etcdserverpb.Lease/LeaseRevoke", EtcdRequest().with(1, lease).framed)
                try neighbour.finish([end], on: releaser)
            }
        }
    }
}
