/// The time in which a certificate or a revocation list is valid, in seconds since 1970.
package struct Validity: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case node, intermediate, authority
        case list = "revocation-list"
    }

    package let kind: Kind
    /// The subject of a certificate, or the issuer of a list.
    let name: String
    let begin: Int64
    package let end: Int64
    /// Whether this side's own certificate ends with it.
    var isInChain = false
    /// Ends the text, if a node has several sets of files.
    package var note = ""

    private var lifetime: Int64 { max(end - begin, 1) }

    /// The share of the lifetime that is left; negative after the end.
    package func shareLeft(now: Int64) -> Double { Double(end - now) / Double(lifetime) }

    /// The number of warning levels reached, from 0 to 4 at the end. The first lies after the points at which issuers
    /// usually renew: from half of the lifetime to five sixths.
    func level(now: Int64) -> Int {
        let hours: [Int64] = kind == .list ? [24, 6, 1] : [720, 168, 24]
        let limits = zip(hours, [8, 16, 32] as [Int64]).map { min($0 * 3600, lifetime / $1) } + [0]
        return limits.count { end - now <= $0 }
    }

    /// Says what expires, and when.
    func text(of owner: String, now: Int64) -> String {
        let what =
            switch kind {
            case .node: "\(owner) certificate"
            case .intermediate: "the intermediate \(name) above \(owner) certificate"
            case .authority: "an authority in \(owner) CA file, \(name),"
            case .list: "a revocation list of \(name)"
            }
        guard end > now else { return "\(what) expired at \(UTC.text(end))\(note)" }
        let (count, unit) = Self.rounded(seconds: end - now)
        return "\(what) expires in \(count) \(unit)\(count == 1 ? "" : "s"), at \(UTC.text(end))\(note)"
    }

    var advice: String {
        switch kind {
        case .node: "have its issuer renew it, or run `raft cert rotate`; it is loaded without a restart"
        case .intermediate: "install a certificate and chain from a newer intermediate"
        case .authority: "add its successor to the CA file of every node, then issue certificates with the successor"
        case .list: "fetch a new one, or renew it with `raft cert revoke`"
        }
    }

    /// Rounds a time down to its largest unit.
    package static func rounded(seconds: Int64) -> (count: Int64, unit: String) {
        let units: [(Int64, String)] = [(86_400, "day"), (3600, "hour"), (60, "minute")]
        let (size, unit) = units.first { $0.0 <= seconds } ?? (1, "second")
        return (seconds / size, unit)
    }

    /// Leaves out authorities that have expired or been replaced, unless this side's certificate depends on them. SPIRE keeps
    /// both kinds in its bundle. An authority counts as replaced once its successor's age exceeds its own remaining lifetime.
    static func relevant(_ all: [Validity], now: Int64) -> [Validity] {
        all.filter { old in
            guard old.kind == .authority, !old.isInChain, old.level(now: now) > 0 else { return true }
            return old.end > now
                && !all.contains {
                    $0.kind == .authority && $0.end > old.end && now - $0.begin > old.end - now
                        && $0.lineage == old.lineage
                }
        }
    }

    /// The name without the part in which generations of one authority differ.
    private var lineage: [Substring] {
        name.split(separator: ",").map { $0.drop { $0 == " " } }.filter { !$0.hasPrefix("serialNumber") }
    }
}

extension TLSMaterial {
    var validities: [Validity] {
        func of(_ certificate: X509Certificate, _ kind: Validity.Kind, isInChain: Bool) -> Validity {
            Validity(
                kind: kind, name: certificate.subject, begin: certificate.notBefore, end: certificate.notAfter,
                isInChain: isInChain)
        }
        var all = chain.enumerated().map { at, certificate in
            of(certificate, at == 0 ? .node : at == chain.count - 1 ? .authority : .intermediate, isInChain: true)
        }
        for authority in trust.authorities {
            if chain.contains(where: { $0.notAfter == authority.notAfter && $0.hasSameKey(as: authority) }) { continue }
            all.append(of(authority, .authority, isInChain: false))
        }
        for list in trust.lists ?? [] {
            guard let end = list.nextUpdate else { continue }
            all.append(Validity(kind: .list, name: list.issuer, begin: list.lastUpdate, end: end))
        }
        return all
    }
}

extension TLSStatus {
    /// The earliest expiry in this side's chain.
    package var chainNotAfter: Int64 { validities.filter(\.isInChain).map(\.end).min() ?? notAfter }

    /// The first expiry of a kind.
    package func end(of kind: Validity.Kind) -> Int64? {
        switch kind {
        case .node: notAfter
        case .intermediate: validities.filter { $0.kind == kind }.map(\.end).min()
        case .authority: min(authorityNotAfter, validities.filter { $0.kind == kind }.map(\.end).min() ?? .max)
        case .list: listNextUpdate
        }
    }

    /// The smallest share of a lifetime that is left, among the first of a kind to expire and all that do within a week.
    package func shareLeft(of kind: Validity.Kind, now: Int64) -> Double? {
        let all = validities.filter { $0.kind == kind }
        let limit = max(all.map(\.end).min() ?? 0, now + 7 * 86_400)
        return all.filter { $0.end <= limit }.map { $0.shareLeft(now: now) }.min()
    }
}
