// The bytes of a configuration entry.

extension ClusterConfiguration {
    /// For a configuration without incarnations and removed members, such as the first one of every cluster.
    private static let plainVersion: UInt8 = 1
    private static let bindingVersion: UInt8 = 2
    /// Adds the lease window.
    private static let leasedVersion: UInt8 = 3
    /// Adds leadership preferences and automatic promotion. Written only if a member has one of these: a program that
    /// does not know this version refuses the entry, but can read all others.
    private static let preferringVersion: UInt8 = 4
    /// Adds zones and the policy.
    static let placedVersion: UInt8 = 5

    /// The oldest format that can hold this configuration.
    var format: UInt8 {
        if policy != Policy() || members.contains(where: { $0.zone != nil || $0.isWitness }) {
            return Self.placedVersion
        }
        if members.contains(where: { $0.preference != .ordinary || $0.isPromotedWhenReady }) {
            return Self.preferringVersion
        }
        if leaseWindow != nil { return Self.leasedVersion }
        let isPlain =
            leaving.isEmpty && records.isEmpty && historyID == nil && members.allSatisfy { $0.incarnation == nil }
        return isPlain ? Self.plainVersion : Self.bindingVersion
    }

    /// Encodes the payload of a configuration entry. Equal configurations have the same bytes on every machine.
    ///
    ///     u8 version · u8 sets · per set: u32 count, u64 ids · u32 members · per member: u64 id, u16 length, address
    ///     version 2: after each address u64 incarnation, 0 for none; at the end
    ///     u32 leaving, u64 ids · u32 removed · per removed: u64 id, u64 incarnation
    ///     version 3: at the end u64 lease window, in nanoseconds
    ///     version 4: like 3, with a window of 0 for none; after each incarnation a u8: bits 0 and 1 are the
    ///     preference, bit 2 is set if the learner is promoted when ready
    ///
    ///     version 5: like 4; at the end u16 count of properties, per property: u64 node id, 0 for the cluster; u8 kind;
    ///     u8 length; bytes. Kinds: 1 the node's zone; 2 the heartbeat interval and the bounds of the election timeout,
    ///     u64 nanoseconds each; 3 the preferred zone; 4 the number of zones in which an entry must be durable, u8; 5 the
    ///     node is a witness, no bytes; 6 the version of the cluster, u16; 7 that of the program's commands, u32;
    ///     8 the node is a standby, no bytes; 9 the standby delay, u64 nanoseconds; 10 standbys are paused, no bytes;
    ///     11 the starts of terms, each a u64 term and the u64 index before it
    ///
    /// The history id is written as the last removed member, under node id 0, which no node has. Releases that do not
    /// know it therefore keep it from one configuration to the next. So is the dormant number of zones, under 2^64 − 5.
    package var encoded: [UInt8] {
        let version = format
        let isPlain = version == Self.plainVersion
        var bytes: [UInt8] = [version, UInt8(voterSets.count)]
        for set in voterSets {
            bytes.put(UInt32(set.count))
            for id in set { bytes.put(id.rawValue) }
        }
        bytes.put(UInt32(members.count))
        for member in members {
            bytes.put(member.id.rawValue)
            bytes.put(UInt16(member.address.utf8.count))
            bytes.append(contentsOf: member.address.utf8)
            if !isPlain { bytes.put(member.incarnation?.rawValue ?? 0) }
            if version >= Self.preferringVersion {
                bytes.append(member.preference.rawValue | (member.isPromotedWhenReady ? 4 : 0))
            }
        }
        guard !isPlain else { return bytes }
        bytes.put(UInt32(leaving.count))
        for id in leaving { bytes.put(id.rawValue) }
        var marked = records
        if let count = policy.dormantZones {
            marked.append(Removed(id: .dormantZonesMark, incarnation: Incarnation(rawValue: UInt64(count))))
        }
        if let historyID { marked.append(Removed(id: 0, incarnation: Incarnation(rawValue: historyID))) }
        bytes.put(UInt32(marked.count))
        for gone in marked {
            bytes.put(gone.id.rawValue)
            bytes.put(gone.incarnation?.rawValue ?? 0)
        }
        if version >= Self.leasedVersion { bytes.put(leaseWindow?.wholeNanoseconds ?? 0) }
        guard version >= Self.placedVersion else { return bytes }
        let properties = properties
        bytes.put(UInt16(properties.count))
        for property in properties {
            bytes.put(property.node.rawValue)
            bytes += [property.kind.rawValue, UInt8(property.bytes.count)] + property.bytes
        }
        return bytes
    }

    private enum PropertyKind: UInt8 {
        case zone = 1
        case timing, preferredZone, durableZones, witness, version, applicationVersion
        case standby, standbyDelay, standbysPaused, termStarts
    }
    private struct Property {
        let node: NodeID
        let kind: PropertyKind
        let bytes: [UInt8]
    }

    /// Only what differs from the default.
    private var properties: [Property] {
        var list = members.compactMap { member in
            member.zone.map { Property(node: member.id, kind: .zone, bytes: Array($0.utf8)) }
        }
        list += members.filter(\.isWitness).map { Property(node: $0.id, kind: .witness, bytes: []) }
        func add(_ kind: PropertyKind, _ bytes: [UInt8]) { list.append(Property(node: 0, kind: kind, bytes: bytes)) }
        if let timing = policy.timing {
            let times = [
                timing.heartbeatInterval, timing.electionTimeout.lowerBound, timing.electionTimeout.upperBound,
            ]
            add(.timing, times.flatMap { time in withUnsafeBytes(of: time.wholeNanoseconds.littleEndian, Array.init) })
        }
        if let zone = policy.preferredZone { add(.preferredZone, Array(zone.utf8)) }
        if policy.durableZones != 1 { add(.durableZones, [UInt8(policy.durableZones)]) }
        func add(_ kind: PropertyKind, _ value: some FixedWidthInteger) {
            add(kind, withUnsafeBytes(of: value.littleEndian, Array.init))
        }
        if policy.version != .first { add(.version, policy.version.rawValue) }
        if policy.applicationVersion != 0 { add(.applicationVersion, policy.applicationVersion) }
        list += members.filter(\.isStandby).map { Property(node: $0.id, kind: .standby, bytes: []) }
        if policy.standbyDelay != Policy().standbyDelay { add(.standbyDelay, policy.standbyDelay.wholeNanoseconds) }
        if policy.areStandbysPaused { add(.standbysPaused, []) }
        if !policy.termStarts.isEmpty {
            var bytes: [UInt8] = []
            for start in policy.termStarts {
                bytes.put(start.term.rawValue)
                bytes.put(start.after.rawValue)
            }
            add(.termStarts, bytes)
        }
        return list
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are not exactly one valid configuration.
    package init(decoding bytes: some Sequence<UInt8>) throws(RaftError) {
        var rest = ArraySlice(Array(bytes))
        func corrupt(_ reason: String) -> RaftError { RaftError(.unknownFormat, "configuration entry: \(reason)") }
        func take<T: FixedWidthInteger>(_: T.Type) throws(RaftError) -> T {
            let size = MemoryLayout<T>.size
            guard rest.count >= size else { throw corrupt("ends after \(rest.endIndex) bytes") }
            let value = rest.prefix(size).withUnsafeBytes { $0.loadUnaligned(as: T.self) }
            rest = rest.dropFirst(size)
            return T(littleEndian: value)
        }
        /// Reads the number of elements that follow. Each has at least `size` bytes.
        func count(_ what: String, size: Int) throws(RaftError) -> UInt32 {
            let count = try take(UInt32.self)
            guard rest.count >= Int(count) * size else { throw corrupt("\(count) \(what) in \(rest.count) bytes") }
            return count
        }
        func takeIncarnation() throws(RaftError) -> Incarnation? {
            let value = try take(UInt64.self)
            return value == 0 ? nil : Incarnation(rawValue: value)
        }
        let version = try take(UInt8.self)
        guard (Self.plainVersion...Self.placedVersion).contains(version) else {
            throw corrupt(
                "version \(version); this program supports \(Self.plainVersion) to \(Self.placedVersion)")
        }
        let setCount = try take(UInt8.self)
        guard (1...2).contains(setCount) else { throw corrupt("\(setCount) voter sets") }
        var sets: [[NodeID]] = []
        for _ in 0..<setCount {
            var set: [NodeID] = []
            for _ in 0..<(try count("voters", size: 8)) { set.append(NodeID(try take(UInt64.self))) }
            sets.append(set)
        }
        var members: [Member] = []
        for _ in 0..<(try count("members", size: 10)) {
            let id = NodeID(try take(UInt64.self))
            let length = Int(try take(UInt16.self))
            guard rest.count >= length else { throw corrupt("an address of \(length) bytes in \(rest.count)") }
            guard let address = String(validating: rest.prefix(length), as: UTF8.self) else {
                throw corrupt("an address that is not UTF-8")
            }
            rest = rest.dropFirst(length)
            var member = Member(id: id, address: address)
            if version != Self.plainVersion { member.incarnation = try takeIncarnation() }
            if version >= Self.preferringVersion {
                let wishes = try take(UInt8.self)
                guard wishes < 8, let preference = LeadershipPreference(rawValue: wishes & 3) else {
                    throw corrupt("unknown leadership preference \(wishes) of node \(id)")
                }
                member.preference = preference
                member.isPromotedWhenReady = wishes & 4 != 0
            }
            members.append(member)
        }
        var leaving: [NodeID] = []
        var removed: [Removed] = []
        var leaseWindow: Duration?
        var historyID: UInt64?
        var policy = Policy()
        if version != Self.plainVersion {
            for _ in 0..<(try count("leaving", size: 8)) { leaving.append(NodeID(try take(UInt64.self))) }
            for _ in 0..<(try count("removed", size: 16)) {
                let id = NodeID(try take(UInt64.self))
                let incarnation = try takeIncarnation()
                if id == .dormantZonesMark {
                    guard let count = incarnation?.rawValue, (2...255).contains(count), policy.dormantZones == nil
                    else { throw corrupt("dormant number of zones") }
                    policy.dormantZones = Int(count)
                } else if id != 0 {
                    removed.append(Removed(id: id, incarnation: incarnation))
                } else {
                    guard let incarnation, historyID == nil else { throw corrupt("history id") }
                    historyID = incarnation.rawValue
                }
            }
        }
        if version >= Self.leasedVersion {
            guard let nanoseconds = Int64(exactly: try take(UInt64.self)) else { throw corrupt("lease window") }
            if nanoseconds != 0 || version == Self.leasedVersion { leaseWindow = .nanoseconds(nanoseconds) }
        }
        if version >= Self.placedVersion {
            for _ in 0..<(try take(UInt16.self)) {
                let node = NodeID(try take(UInt64.self))
                let (kind, length) = (try take(UInt8.self), Int(try take(UInt8.self)))
                guard rest.count >= length else { throw corrupt("a property of \(length) bytes in \(rest.count)") }
                let bytes = Array(rest.prefix(length))
                rest = rest.dropFirst(length)
                guard let kind = PropertyKind(rawValue: kind), Self.read(kind, bytes, of: node, &members, &policy)
                else {
                    throw corrupt("unknown property \(kind) of \(length) bytes; a newer version may have written it")
                }
            }
        }
        guard rest.isEmpty else { throw corrupt("\(rest.count) bytes too many") }
        do {
            try self.init(
                voterSets: sets, members: members, leaving: leaving, removed: removed, leaseWindow: leaseWindow,
                historyID: historyID, policy: policy)
        } catch { throw corrupt(error.message) }
    }

    /// Returns false if the property is not as this program writes it.
    private static func read(
        _ kind: PropertyKind, _ bytes: [UInt8], of node: NodeID, _ members: inout [Member], _ policy: inout Policy
    ) -> Bool {
        switch kind {
        case .zone:
            guard let at = members.firstIndex(where: { $0.id == node }), members[at].zone == nil else { return false }
            members[at].zone = String(validating: bytes, as: UTF8.self)
            return members[at].zone != nil
        case .witness:
            guard let at = members.firstIndex(where: { $0.id == node }), !members[at].isWitness, bytes.isEmpty else {
                return false
            }
            members[at].isWitness = true
            return true
        case .standby:
            guard let at = members.firstIndex(where: { $0.id == node }), !members[at].isStandby else { return false }
            members[at].isStandby = true
            return bytes.isEmpty
        case .standbyDelay:
            guard node == 0, policy.standbyDelay == Policy().standbyDelay, bytes.count == 8 else { return false }
            policy.standbyDelay = .nanoseconds(bytes.reversed().reduce(Int64(0)) { $0 << 8 | Int64($1) })
            return policy.standbyDelay != Policy().standbyDelay
        case .standbysPaused:
            guard node == 0, !policy.areStandbysPaused else { return false }
            policy.areStandbysPaused = true
            return bytes.isEmpty
        case .termStarts:
            guard node == 0, policy.termStarts.isEmpty, !bytes.isEmpty, bytes.count % 16 == 0 else { return false }
            var rest = ByteReader(bytes[...], of: "starts of terms")
            while let term = try? rest.take(UInt64.self), let after = try? rest.takeIndex() {
                policy.termStarts.append(TermStart(term: Term(term), after: after))
            }
            return true
        case .timing:
            guard node == 0, policy.timing == nil, bytes.count == 24 else { return false }
            let times = stride(from: 0, to: 24, by: 8).map { at in
                bytes.withUnsafeBytes { Int64(littleEndian: $0.loadUnaligned(fromByteOffset: at, as: Int64.self)) }
            }
            guard times[1] <= times[2] else { return false }
            policy.timing = ClusterTiming(
                heartbeatInterval: .nanoseconds(times[0]),
                electionTimeout: .nanoseconds(times[1])...(.nanoseconds(times[2])))
            return true
        case .version:
            guard node == 0, policy.version == .first, bytes.count == 2 else { return false }
            policy.version = ClusterVersion(rawValue: UInt16(bytes[0]) | UInt16(bytes[1]) << 8)
            return policy.version > .first
        case .applicationVersion:
            guard node == 0, policy.applicationVersion == 0, bytes.count == 4 else { return false }
            policy.applicationVersion = bytes.reversed().reduce(0) { $0 << 8 | UInt32($1) }
            return policy.applicationVersion > 0
        case .preferredZone:
            guard node == 0, policy.preferredZone == nil else { return false }
            policy.preferredZone = String(validating: bytes, as: UTF8.self)
            return policy.preferredZone != nil
        case .durableZones:
            guard node == 0, policy.durableZones == 1, bytes.count == 1, bytes[0] > 1 else { return false }
            policy.durableZones = Int(bytes[0])
            return true
        }
    }
}

extension Duration {
    package var wholeNanoseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds * 1_000_000_000 + attoseconds / 1_000_000_000
    }
}
