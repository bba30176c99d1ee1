internal import Raft

extension Fault {
    /// Reads the text written by ``description``. Returns nil for anything else.
    package init?(parsing line: String) {
        var words = Words(line)
        guard let fault = Self.read(&words), words.isAtEnd else { return nil }
        self = fault
    }

    private static func read(_ words: inout Words) -> Fault? {
        switch words.next() {
        case "crash":
            guard let node = words.node() else { return nil }
            if words.skip("at") {
                if words.skip("install") {
                    guard words.skip("damaging"), let (place, bit) = words.bit() else { return nil }
                    return .crashAtInstall(node, perMille: place, bit: bit)
                }
                guard words.skip("name"), let count = words.number(), words.skip("losing"), words.skip("power"),
                    words.skip("after"), let time = words.time()
                else { return nil }
                return .crashAtName(node, count: count, powerAfter: time)
            }
            var changes: Int?
            if words.skip("after") {
                guard let count = words.number(), words.skip("changes") else { return nil }
                changes = count
            }
            let losingPower = words.skip("losing")
            guard !losingPower || words.skip("power") else { return nil }
            return .crash(node, losingPower: losingPower, afterChanges: changes)
        case "lose":
            if words.skip("power") { return words.skip("everywhere") ? .blackout : nil }
            return words.disk().map(Fault.loseDisk)
        case "start": return words.node().map(Fault.start)
        case "snapshot": return words.node().map(Fault.snapshot)
        case "push": return words.node().map(Fault.pushSnapshot)
        case "pause":
            guard let node = words.node(), let time = words.span() else { return nil }
            return .pause(node, nanoseconds: time)
        case "heal": return words.skip("network") ? .cut([]) : nil
        case "cut":
            guard words.skip("when") else { return words.pairs().map(Fault.cut) }
            guard let node = words.node(), words.skip("ends"), words.skip("a"), words.skip("change") else {
                return nil
            }
            return words.pairs().map { .cutAtEndOfChange(node, $0) }
        case "clog":
            guard let pairs = words.pairs(), let time = words.span() else { return nil }
            return .clog(pairs, nanoseconds: time)
        case "transfer":
            guard words.skip("from"), let node = words.node() else { return nil }
            guard words.skip("to") else { return .transfer(from: node, to: nil) }
            return words.node().map { .transfer(from: node, to: $0) }
        case "fail":
            if words.skip("machine") { return words.skip("of") ? words.node().map(Fault.failMachine) : nil }
            guard words.skip("next"), let what = words.next(), words.skip("of"), let node = words.node() else {
                return nil
            }
            return what == "write" ? .failWrite(node) : what == "sync" ? .failSync(node) : nil
        case "fill":
            guard let node = words.disk(), words.skip("leaving"), let bytes = words.number(), words.skip("bytes")
            else { return nil }
            return .fillDisk(node, leaving: bytes)
        case "free": return words.disk().map(Fault.freeDisk)
        case "slow":
            guard let node = words.disk(), words.skip("to"), let low = words.time(), words.skip(".."),
                let high = words.time(), low <= high
            else { return nil }
            return .slowDisk(node, nanoseconds: low...high)
        case "hang":
            let what = words.next()
            guard words.skip("of"), let node = words.node(), let time = words.span() else { return nil }
            return switch what {
            case "disk": .hangDisk(node, nanoseconds: time)
            case "reads": .hangReads(node, nanoseconds: time)
            case "machine": .hangMachine(node, nanoseconds: time)
            default: nil
            }
        case "rot":
            guard let file = words.next(), words.skip("of"), let node = words.node(), words.skip("at"),
                let (place, bit) = words.bit()
            else { return nil }
            return .rot(node, file: file, perMille: place, bit: bit)
        case "drift":
            guard words.skip("clock"), words.skip("of"), let node = words.node(), words.skip("by"),
                let millionths = words.number(), words.skip("ppm"), abs(millionths) < 1_000_000
            else { return nil }
            return .drift(node, partsPerMillion: millionths)
        case "add":
            guard let node = words.node(), words.skip("anew"), words.skip("at"), let asked = words.node() else {
                return nil
            }
            return .addAnew(node, at: asked)
        case "ask":
            guard let node = words.node() else { return nil }
            let guarding = MemberGuard.allCases.first { $0 != .nothing && words.skip(String($0.rawValue.dropFirst())) }
            guard words.skip("to"), let request = readRequest(&words) else { return nil }
            return .changeMembers(at: node, request, guardedBy: guarding ?? .nothing)
        default: return nil
        }
    }

    private static func readRequest(_ words: inout Words) -> MembershipRequest? {
        switch words.next() {
        case "add":
            guard let node = words.node(), words.skip("at"), let address = words.next() else { return nil }
            if words.skip("not") {
                return words.skip("promoted") ? .add(node, address: address, promotedWhenReady: false) : nil
            }
            guard words.skip("promoted") else { return .add(node, address: address) }
            return words.skip("when") && words.skip("ready")
                ? .add(node, address: address, promotedWhenReady: true) : nil
        case "promote":
            guard let node = words.node() else { return nil }
            if words.skip("when") { return words.skip("ready") ? .promoteWhenReady(node, true) : nil }
            if words.skip("by") { return words.skip("hand") ? .promoteWhenReady(node, false) : nil }
            return .promote(node)
        case "let":
            guard let node = words.node(), words.skip("lead"), let word = words.next(),
                let preference = LeadershipPreference.allCases.first(where: { Fault.word($0) == word })
            else { return nil }
            return .prefer(node, preference)
        case "demote": return words.node().map(MembershipRequest.demote)
        case "remove": return words.node().map(MembershipRequest.remove)
        case "replace":
            guard words.skip("voters"), words.skip("by"), let ids = words.nodes() else { return nil }
            let isKeeping = words.skip("keeping")
            guard !isKeeping || words.skip("others") else { return nil }
            return .replaceVoters(ids, keepingOthers: isKeeping)
        case "move":
            guard let node = words.node(), words.skip("to"), let address = words.next() else { return nil }
            return .changeAddress(node, to: address)
        case "redirect":
            guard words.skip("to"), let ids = words.nodes() else { return nil }
            return .redirect(to: ids)
        case "allow":
            guard words.skip("leases"), words.skip("of"), let window = words.time() else { return nil }
            return .allowLeases(window == 0 ? nil : .nanoseconds(window))
        default: return nil
        }
    }

    /// Parses a line word by word.
    private struct Words {
        private var rest: ArraySlice<Substring>
        init(_ line: String) {
            var separated = ""
            for character in line { separated += character == "," ? " , " : String(character) }
            rest = separated.split(separator: " ")[...]
        }
        var isAtEnd: Bool { rest.isEmpty }
        mutating func next() -> String? { rest.popFirst().map(String.init) }
        mutating func skip(_ word: String) -> Bool {
            guard rest.first == word[...] else { return false }
            rest.removeFirst()
            return true
        }
        mutating func number() -> Int? { next().flatMap { Int($0) } }
        mutating func node() -> NodeID? { next().flatMap { UInt64($0) }.map { NodeID($0) } }
        mutating func disk() -> NodeID? { skip("disk") && skip("of") ? node() : nil }
        mutating func span() -> Int64? { skip("for") ? time() : nil }
        mutating func time() -> Int64? {
            guard let count = next().flatMap({ Int64($0) }), count >= 0, let name = next(),
                let unit = Fault.units.first(where: { $0.name == name })
            else { return nil }
            let (nanoseconds, overflow) = count.multipliedReportingOverflow(by: unit.size)
            return overflow ? nil : nanoseconds
        }
        /// The position in a file, and the bit at that position.
        mutating func bit() -> (perMille: Int, bit: Int)? {
            guard let place = number(), skip("per"), skip("mille"), skip("bit"), let bit = number(),
                (0..<1000).contains(place), (0..<8).contains(bit)
            else { return nil }
            return (place, bit)
        }
        mutating func nodes() -> [NodeID]? {
            var ids: [NodeID] = []
            repeat {
                guard let id = node() else { return nil }
                ids.append(id)
            } while skip(",")
            return ids
        }
        mutating func pairs() -> [NodePair]? {
            var pairs: [NodePair] = []
            repeat {
                guard let from = node(), skip("->"), let to = node() else { return nil }
                pairs.append(NodePair(from: from, to: to))
            } while skip(",")
            return pairs
        }
    }
}

extension TimedFault {
    /// Reads the text written by ``description``. Returns nil for anything else.
    package init?(parsing line: String) {
        guard line.hasPrefix("at "), let colon = line.firstIndex(of: ":"),
            let fault = Fault(parsing: String(line[line.index(after: colon)...])),
            case .pause(_, let time) = Fault(parsing: "pause 1 for \(line[..<colon].dropFirst(3))")
        else { return nil }
        self.init(at: time, fault)
    }
}
