internal import ArgumentParser
package import Raft

/// A duration on the command line, such as `5s`, `500ms`, `2m`, `1h30m` or `7d`.
///
/// The unit is required. Some programs read a bare number as milliseconds and others as seconds, and an election
/// timeout of 1500 s leaves a cluster without a leader for half an hour.
package struct TimeArgument: Hashable, CustomStringConvertible {
    package let duration: Duration

    package init(_ duration: Duration) { self.duration = duration }

    package var description: String { duration.formatted }

    /// The duration as it is typed, in the largest unit that divides it.
    var text: String {
        let count = Int(duration / .milliseconds(1))
        let unit = Self.units.last { count.isMultiple(of: Int($0.milliseconds)) } ?? Self.units[0]
        return "\(count / Int(unit.milliseconds))\(unit.suffix)"
    }

    /// - Parameter maximumDays: the longest accepted duration. A longer one is taken for a typing mistake.
    /// - Throws: a description of what is wrong with `text`, to print after the name of its flag.
    package init(parsing text: String, maximumDays: Int = 36_500) throws(ArgumentProblem) {
        if Double(text)?.isFinite == true, text != "0" {
            throw ArgumentProblem("\"\(text)\" has no unit; write \(text)ms or \(text)s")
        }
        guard let milliseconds = Self.milliseconds(text)?.rounded(), milliseconds >= 1,
            milliseconds <= Double(maximumDays) * 86_400_000
        else {
            throw ArgumentProblem(
                "\"\(text)\" is no time from 1ms to \(maximumDays)d; write a number and ms, s, m, h or d, such as 500ms, 5s or 12h"
            )
        }
        duration = .milliseconds(Int64(milliseconds))
    }

    private static let units: [(suffix: String, milliseconds: Double)] = [
        ("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000),
    ]

    /// Parses one number with a unit, or several with decreasing units, such as `1h30m`. Returns nil for anything else.
    private static func milliseconds(_ text: some StringProtocol, above smaller: Int = -1) -> Double? {
        guard let at = units.firstIndex(where: { text.hasSuffix($0.suffix) }), at > smaller else { return nil }
        let unit = units[at]
        let number = text.dropLast(unit.suffix.count)
        if let count = Double(number) { return count * unit.milliseconds }
        // The last part begins after the unit of the previous part.
        guard let end = number.lastIndex(where: \.isLetter), let count = Double(number[number.index(after: end)...]),
            count >= 0, let before = milliseconds(number[...end], above: at), before >= 0
        else { return nil }
        return before + count * unit.milliseconds
    }
}

/// A description of what is wrong with an argument, for the parser to print.
package struct ArgumentProblem: Error, Hashable, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}

/// Parses the members of a cluster, such as `1=host:port,2=host:port`.
package enum MembersArgument {
    package static func parse(_ text: String) throws(Failure) -> ClusterConfiguration {
        var members: [ClusterConfiguration.Member] = []
        for part in parts(text) {
            let sides = part.split(separator: "=", maxSplits: 1)
            guard sides.count == 2, let id = UInt64(sides[0]) else {
                throw Failure(
                    .usage, "--members: \"\(part)\" is not ID=HOST:PORT; write 1=a.example:7001,2=b.example:7001")
            }
            try checkMemberAddress(String(sides[1]), "--members")
            if let other = members.first(where: {
                !parts(ofAddress: $0.address).isDisjoint(with: parts(ofAddress: String(sides[1])))
            }), other.id.rawValue != id {
                throw Failure(
                    .usage,
                    "--members: nodes \(other.id) and \(id) have the same address, \(sides[1]); correct one of them")
            }
            members.append(.init(id: NodeID(id), address: String(sides[1])))
        }
        do {
            return try ClusterConfiguration(voters: members)
        } catch {
            throw Failure(.usage, "--members: \(error.message)")
        }
    }

    /// The parts between commas, without surrounding white space.
    package static func parts(_ text: String) -> [Substring] {
        text.split(separator: ",", omittingEmptySubsequences: false).map(\.trimmed)
    }

    private static func parts(ofAddress text: String) -> Set<String> {
        let address = MemberAddress(text)
        return [address.client, address.peer ?? address.client]
    }

    /// Checks an address that may have a part for members.
    package static func checkMemberAddress(_ address: String, _ name: String) throws(Failure) {
        if let fault = MemberAddress(address).fault() { throw Failure(.usage, "\(name): \(fault)") }
    }

    /// - Parameter anyPort: whether port 0 is allowed, which lets the kernel choose a port.
    package static func checkAddress(_ address: String, _ name: String, anyPort: Bool = false) throws(Failure) {
        if let fault = MemberText.fault(ofAddress: address, anyPort: anyPort) {
            throw Failure(.usage, "\(name): \(fault)")
        }
    }
}

extension Substring {
    /// The text without white space at both ends, such as a space after a comma or the `\r` of a Windows line end.
    package var trimmed: Substring {
        let front = drop(while: \.isWhitespace)
        return front.lastIndex { !$0.isWhitespace }.map { front[...$0] } ?? ""
    }
}

package enum OutputFormat: String, ExpressibleByArgument, CaseIterable {
    case table, json
}

extension Duration {
    /// The duration for messages, such as `5 s` or `500 ms`.
    package var formatted: String {
        let (seconds, attoseconds) = components
        let milliseconds = attoseconds / 1_000_000_000_000_000
        return milliseconds == 0 ? "\(seconds) s" : "\(seconds * 1000 + milliseconds) ms"
    }
}

/// The name of a zone on the command line.
package enum ZoneArgument {
    package static func parse(_ text: String) throws(ArgumentProblem) -> String {
        if let reason = MemberText.fault(ofZone: text) { throw ArgumentProblem(reason) }
        return text
    }
}
