internal import Raft
internal import RaftApplication

// What happens to the bank in a run. An audit follows each episode.

extension MailSimulation {
    private enum Episode { case faults, outage, upgrade, trap, restore, recovery }

    /// Four consecutive seeds begin with four different episodes.
    func runEpisodes(seed: UInt64) throws {
        try audit()
        let others: [Episode] = [.upgrade, .trap, .faults, .outage]
        let (first, second) = (others[Int(seed % 4)], pick(others + [.faults]))
        // A recovery is last, because its gaps stay reported, and would excuse later faults.
        for episode in [first, .restore, second, chance(80) ? .recovery : .restore] {
            say("episode: \(episode)")
            (load, mishaps) = (40, pick([0, 5, 15]))
            switch episode {
            case .faults: for _ in 0..<6 { try disturb() }
            case .outage: try stopGroup()
            case .upgrade: try upgrade()
            case .trap: try passOverCredits()
            case .restore: try restore(backUp())
            case .recovery: try recover()
            }
            try audit()
        }
    }

    private func disturb() throws {
        try pass(milliseconds: pick([20, 100, 300, 600]))
        let index = pick(Array(groups.indices))
        let member = (chance(60) ? leader(of: index) : nil) ?? pick(groups[index].members)
        faultCount += 1
        switch pick([0, 1, 2, 3, 4, 5]) {
        case 0, 1: member.crash(losingPower: chance(50))
        case 2: isolate(member)
        case 3: network.setCut([])
        case 4: leader(of: index)?.node?.leadership.transfer { _ in }
        default: move(from: member)
        }
    }

    private func isolate(_ isolated: BankMember) {
        say("node \(isolated.id) is cut off")
        network.setCut(Set(members.map { NodePair(from: isolated.id, to: $0.id) }))
    }

    private func stop(_ members: [BankMember]) {
        for member in members {
            member.crash(losingPower: chance(50))
            member.downUntil = scheduler.now + .seconds(3600)
        }
    }

    private func move(from old: BankMember) {
        guard groups[old.group].goal == nil else { return }
        let new = makeMember(of: old.group, release: old.release)
        say("group \(old.group) moves from node \(old.id) to node \(new.id)")
        groups[old.group].members.append(new)
        groups[old.group].goal = groups[old.group].members.map(\.id).filter { $0 != old.id }
    }

    /// A group that is down delays only the messages for it.
    private func stopGroup() throws {
        let index = pick(Array(groups.indices))
        let (sender, receiver) = ((index + 1) % groups.count, (index + 2) % groups.count)
        stop(groups[index].members)
        faultCount += 1
        try pass(milliseconds: 500)
        let (number, account) = (ledger.transfers.count + 1, SimulatedBank.accounts[receiver][0])
        try pay(
            from: SimulatedBank.accounts[sender][0], [(.plain, SimulatedBank.accounts[index][0]), (.unlisted, account)])
        try wait(for: "messages between the groups \(sender) and \(receiver), while group \(index) is down") {
            let actors = try states(of: [groups[sender].members[0]])[0]
            return actors[BankAccount.self, SimulatedBank.accounts[sender][0]]?.returned.contains(number) == true
        }
        for member in groups[index].members { member.downUntil = scheduler.now }
    }

    /// Each group raises its version by itself, once all its members have the new release.
    private func upgrade() throws {
        let first = pick(Array(groups.indices))
        for index in groups.indices.map({ (first + $0) % groups.count }) {
            let release = groups[index].members[0].release + 1
            for member in groups[index].members {
                member.crash(losingPower: false)
                member.release = release
                try pass(milliseconds: pick([0, 200]))
            }
            try wait(for: "version \(release) in group \(index)") {
                leader(of: index)?.node?.withStatus(\.applicationVersion) == release
            }
            try pass(milliseconds: 200)
        }
    }

    /// Every member of the receiver's group traps at a credit. Others of its batch would trap as well.
    private func passOverCredits() throws {
        let accounts = Array(SimulatedBank.accounts.joined())
        let receiver = pick(accounts)
        let neighbour = pick(SimulatedBank.accounts[SimulatedBank.group(of: receiver)])
        try pass(milliseconds: 100)
        try pay(
            from: pick(accounts),
            [(.plain, receiver), (.trapping, receiver), (.answered, neighbour), (.trapping, neighbour)])
        faultCount += 1
        try pass(milliseconds: 1000)
        try settle()
        for member in members { _ = member.process?.traps.release(nil) }
    }

    /// Recovers a group from a replica that has been cut off, and may have led. The others may run for a while. Sometimes
    /// the result is lost as well, and the group is recovered again from another old replica.
    private func recover() throws {
        let index = pick(Array(groups.indices))
        var old = groups[index].members
        let count = pick([1, 2])
        load = 100
        for round in 0..<count {
            let survivor = pick(old)
            old.removeAll { $0 === survivor }
            if round == 0 {
                isolate(survivor)
                try pass(milliseconds: pick([300, 1200]))
            } else {
                stop(groups[index].members)
                // No batch outlasts the time that an operator needs.
                try pass(milliseconds: 1600)
            }
            survivor.crash(losingPower: chance(50))
            try survivor.recover()
            survivor.downUntil = scheduler.now
            ledger.recover(group: index)
            (faultCount, load) = (faultCount + 1, 40)
            (groups[index].members, remnants) = ([survivor], round == 0 ? old : [])
            try pass(milliseconds: pick([0, 500]))
            stop(remnants)
            remnants = []
            try pass(milliseconds: 300)
        }
        if count == 1, chance(40) { try restore(backUp()) }
    }
}
