internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel

/// A client that takes leases, puts keys with them, keeps them alive for a while, and revokes them or lets them expire.
final class LeaseHolder: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    private let number: Int
    private let client: KeyValueClient
    private let groundTruth: GroundTruth
    private let profile: KeyValueProfile
    private let group: ClientGroup
    private var random: RandomSource
    private var serial = 0

    init(
        _ number: Int, client: KeyValueClient, groundTruth: GroundTruth, profile: KeyValueProfile, group: ClientGroup,
        seed: UInt64
    ) {
        self.number = number
        self.client = client
        self.groundTruth = groundTruth
        self.profile = profile
        self.group = group
        random = RandomSource(seed: seed)
    }

    func run() async {
        while !group.isResting {
            guard await pause(random.next() % 500) else { return }
            guard let lease = await grant() else { continue }
            await put(lease)
            guard await keep(lease) else { return }
        }
    }

    private func pause(_ milliseconds: UInt64) async -> Bool {
        do { try await client.clock.pause(.milliseconds(Int64(milliseconds))) } catch { return false }
        return !group.isResting
    }

    private struct Lease {
        var id: UInt64
        var milliseconds: UInt64
    }

    private func grant() async -> Lease? {
        let times = profile.leaseTimes
        let milliseconds = times.lowerBound + random.next() % (times.upperBound - times.lowerBound + 1)
        let called = groundTruth.now
        let floor = groundTruth.acknowledged
        do throws(RaftClientError) {
            let id = try await client.grantLease(for: .milliseconds(Int64(milliseconds)))
            group.acknowledgedCount += 1
            groundTruth.tally.met(.leaseGranted)
            groundTruth.answered(.grant(milliseconds: milliseconds), after: floor, told: "\(id)") {
                $0 == .granted(lease: id)
            }
            if let text = groundTruth.leases.kept(id, calledAt: called) { groundTruth.fail("I29", text) }
            group.granted(id)
            return Lease(id: id, milliseconds: milliseconds)
        } catch {
            if error.outcome == .unknown { group.unknownCount += 1 }
            return nil
        }
    }

    private func put(_ lease: Lease) async {
        serial += 1
        let key = random.next() % 3 == 0 ? profile.key(0) : profile.held(number, serial % 2)
        let value = Array("held \(number).\(serial)".utf8)
        let transaction = KeyValueTransaction(then: [.put(key: key, value: value, lease: lease.id)])
        let command = KeyValueCommand.transaction(transaction)
        groundTruth.makesOnce(command)
        let floor = groundTruth.acknowledged
        do throws(RaftClientError) {
            let revision = try await client.put(key, value, lease: lease.id)
            group.acknowledgedCount += 1
            groundTruth.answered(command, after: floor, told: "\(revision)") {
                guard case .transaction(let result) = $0 else { return false }
                return result.revision == revision
            }
        } catch {
            if error.outcome == .nothingHappened { groundTruth.denied(command) } else { group.unknownCount += 1 }
        }
    }

    /// Keeps a lease alive for a while.
    ///
    /// Invariant I29: No lease expires early after its last grant or renewal, or is reported as about to expire early,
    /// given bounded clock drift.
    ///
    /// - Returns: False if the client should stop.
    private func keep(_ lease: Lease) async -> Bool {
        for _ in 0..<(1 + random.next() % 12) {
            // Usually in time, but sometimes too late.
            let third = lease.milliseconds / 3
            let wait = random.next() % 8 == 0 ? lease.milliseconds + random.next() % third : third
            guard await pause(wait) else { return false }
            let called = groundTruth.now
            let term = groundTruth.term
            do throws(RaftClientError) {
                let lifetime = try await client.keepLeaseAlive(lease.id)
                group.readCount += 1
                groundTruth.advance()
                if let lifetime {
                    groundTruth.tally.met(.leaseKept)
                    if groundTruth.leases.term(lease.id).map({ $0 < term }) ?? false {
                        groundTruth.tally.met(.leaseKeptOverLeaderChange)
                    }
                    if lifetime != .milliseconds(Int64(lease.milliseconds)) {
                        groundTruth.fail(
                            "I29",
                            "lease \(lease.id) of \(lease.milliseconds) ms was reported with a lifetime of \(lifetime)")
                    }
                    if let text = groundTruth.leases.kept(lease.id, calledAt: called) { groundTruth.fail("I29", text) }
                } else {
                    groundTruth.tally.met(.leaseGoneWhenKept)
                    if let text = groundTruth.leases.denied(lease.id, at: groundTruth.now) {
                        groundTruth.fail("I29", text)
                    }
                    return true
                }
            } catch {}
        }
        if random.next() % 2 == 0 { await revoke(lease) }
        return !group.isResting
    }

    private func revoke(_ lease: Lease) async {
        groundTruth.leases.revokes(lease.id)
        let floor = groundTruth.acknowledged
        do throws(RaftClientError) {
            let count = try await client.revokeLease(lease.id)
            group.acknowledgedCount += 1
            if count != nil { groundTruth.tally.met(.revokeAnswered) }
            groundTruth.answered(.revoke(lease: lease.id), after: floor, told: "\(String(describing: count)) keys") {
                $0 == .revoked(wasThere: count != nil, keyCount: count ?? 0)
            }
        } catch { group.unknownCount += error.outcome == .unknown ? 1 : 0 }
    }
}
