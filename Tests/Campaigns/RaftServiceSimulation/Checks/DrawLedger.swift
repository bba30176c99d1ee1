/// Sends draws to the raffles, and keeps their replies.
///
/// Invariant S12: The reply of an actor is never contradicted, unless a host failed within a second of it, or no voter of its
/// group matched. If one did, a corrected release that `may-stop` guides loses no reply.
final class DrawLedger: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private struct Reply {
        let serial: Int
        let raffle: String
        let number: Int
        let time: ClosedRange<Instant>
        /// Whether a state has shown it after the faults. It is sealed then.
        var isConfirmed = false
    }

    /// The first build whose draws are deterministic.
    let correctedBuild: Int
    private let world: ServiceWorld
    private var replies: [Reply] = []
    private var faults: [ClosedRange<Instant>] = []

    /// - Parameter buildCount: how many builds with the mistake follow the current one.
    init(_ world: ServiceWorld, buildCount: Int = 0) {
        self.world = world
        correctedBuild = world.hosts[0].build + buildCount + 1
        world.program.replaysDifferently = true
    }

    /// Makes one call, and waits a moment for its reply. During a stop there is none.
    func draw(from source: Raffle.Draw.Source, in group: Int) throws {
        world.program.drawCount += 1
        let draw = Raffle.Draw(serial: world.program.drawCount, source: source, correctedBuild: correctedBuild)
        let id = world.pick(Raffle.ids[group])
        let began = world.scheduler.now
        let request = world.client.insist(in: group) { [self] client in
            let raffle = client.actor(Raffle.self, id)
            guard let number = try? await raffle.send(draw, timeout: .seconds(3)) else { return }
            replies.append(Reply(serial: draw.serial, raffle: id, number: number, time: began...world.scheduler.now))
        }
        world.run(for: .milliseconds(500)) { world.client.request(request) == nil }
    }

    /// Notes a fault that begins now. Elections follow it.
    func noteFault(until end: Instant) { faults.append((world.scheduler.now - .seconds(1))...(end + .seconds(3))) }

    /// Call it when no voter of a group matches, so that a state has to be accepted.
    func giveUp(_ group: Int) { replies.removeAll { Raffle.group(of: $0.raffle) == group } }

    /// Compares the replies of a group with its state, and forgets those that were lost with their leader.
    func check(_ state: BankGroup, of group: Int) throws {
        for at in replies.indices.reversed() where Raffle.group(of: replies[at].raffle) == group {
            let reply = replies[at]
            let number = state[Raffle.self, reply.raffle]?.draws[reply.serial]
            if number == reply.number {
                replies[at].isConfirmed = true
            } else if number != nil, !reply.isConfirmed, faults.contains(where: { $0.overlaps(reply.time) }) {
                replies.remove(at: at)
            } else {
                throw Violation(
                    invariant: "S12",
                    text: "draw \(reply.serial) has replied \(reply.number), but group \(group) has \(number ?? -1)")
            }
        }
    }
}
