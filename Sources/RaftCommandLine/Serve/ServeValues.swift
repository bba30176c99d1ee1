package import Raft

/// Looks up the settings of `raft serve`: first the flag, then its environment variable.
package struct ServeValues {
    package let environment: (String) -> String?

    package init(environment: @escaping (String) -> String?) { self.environment = environment }

    package static func variable(_ flag: String) -> String {
        "RAFT_" + flag.dropFirst(2).uppercased().map { $0 == "-" ? "_" : String($0) }.joined()
    }

    package func optional(_ value: String?, _ flag: String) -> String? {
        value ?? Console.setting(environment(Self.variable(flag)))
    }

    package func required(_ value: String?, _ flag: String) throws(Failure) -> String {
        guard let found = optional(value, flag), !found.isEmpty else {
            throw Failure(.usage, "\(flag) is missing; add it, or set \(Self.variable(flag))")
        }
        return found
    }

    package func flag(_ isSet: Bool, _ flag: String) throws(Failure) -> Bool {
        if isSet { return true }
        switch optional(nil, flag) ?? "" {
        case "", "0", "false", "no": return false
        case "1", "true", "yes": return true
        case let other: throw Failure(.usage, "\(Self.variable(flag))=\(other): write 1 or 0")
        }
    }

    package func id(_ value: String?) throws(Failure) -> NodeID {
        let idText = try required(value, "--id")
        guard let number = UInt64(idText), number > 0 else {
            throw Failure(.usage, "--id \"\(idText)\": a node id is a whole number above 0")
        }
        return NodeID(number)
    }

    package func zone(_ value: String?) throws(Failure) -> String? {
        guard let text = optional(value, "--zone") else { return nil }
        do { return try ZoneArgument.parse(text) } catch { throw Failure(.usage, "--zone: \(error)") }
    }

    package static func check(electionTimeout least: Duration, heartbeat: Duration) throws(Failure) {
        guard least > heartbeat * 2 else {
            throw Failure(
                .usage,
                "--election-timeout \(least.formatted) is not above twice --heartbeat \(heartbeat.formatted); raise --election-timeout or lower --heartbeat"
            )
        }
    }

    package func time(_ value: String?, _ flag: String, maximumDays: Int = 36_500) throws(Failure) -> Duration? {
        guard let text = optional(value, flag) else { return nil }
        do throws(ArgumentProblem) {
            return try TimeArgument(parsing: text, maximumDays: maximumDays).duration
        } catch {
            let source = value == nil ? Self.variable(flag) : flag
            throw Failure(.usage, "\(source): \(error)")
        }
    }

    /// Returns a number of bytes, which may be written in MiB or GiB.
    package func size(_ value: String?, _ flag: String, minimumMiB: Int) throws(Failure) -> Int? {
        guard let text = optional(value, flag) else { return nil }
        let digits = text.prefix { $0.isNumber }
        let shifts = ["": 0, "MiB": 20, "Mi": 20, "GiB": 30, "Gi": 30]
        guard let shift = shifts[String(text.dropFirst(digits.count))], let number = Int(digits),
            number <= (1 << 40) >> shift, number << shift >= minimumMiB << 20
        else {
            throw Failure(
                .usage,
                "\(flag) \"\(text)\": must be \(minimumMiB)MiB to 1024GiB; write bytes, or a number with MiB or GiB")
        }
        return number << shift
    }

    package func integer(
        _ value: String?, _ flag: String, _ range: ClosedRange<Int>, unit: String = ""
    ) throws(Failure) -> Int? {
        guard let text = optional(value, flag) else { return nil }
        guard let number = Int(text), range.contains(number) else {
            let hint = Int(text) == nil ? "; write a number without a unit" : ""
            throw Failure(
                .usage, "\(flag) \"\(text)\": must be \(range.lowerBound) to \(range.upperBound)\(unit)\(hint)")
        }
        return number
    }
}
