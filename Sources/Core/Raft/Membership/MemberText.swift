/// The rules for the addresses and zones of members. Every way into a configuration checks them here.
///
/// They are stricter than those for reading a configuration, because earlier releases have recorded other texts.
package enum MemberText {
    /// Whether a terminal would not show a character as one, or would act on it.
    package static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: true
        default: scalar.properties.isBidiControl
        }
    }

    /// The reason why this cannot be the name of a zone; nil if it can.
    package static func fault(ofZone name: String?) -> String? {
        if let fault = ClusterConfiguration.fault(ofZone: name) { return fault }
        guard let name else { return nil }
        if name.unicodeScalars.contains(where: isControl) {
            return "a zone has a name of 1 to 64 bytes without control characters, not \(quoted(name))"
        }
        guard hasComment(name) else { return nil }
        return "the name of the zone, \(quoted(name)), contains a comment; put the comment on a line of its own"
    }

    /// Files of variables keep a comment at the end of a line as part of the value.
    private static func hasComment(_ name: String) -> Bool {
        let words = name.split(whereSeparator: \.isWhitespace)
        return ["#", ";", "//"].contains { marker in
            words.contains { $0.hasPrefix(marker) } || words.dropLast().contains { $0.hasSuffix(marker) }
        }
    }

    /// Says that the changed setting of a node contradicts its recorded zone, and what to do.
    package static func problem(of id: NodeID, recordedIn recorded: String, setTo setting: String) -> String {
        let name = ShellWord.quoted(setting)
        return
            "node \(id) counts for no zone: it is recorded in \(recorded), but its setting has changed to \(setting); run `raft member zone \(id) \(name)`, or restart it with the earlier setting"
    }

    /// The reason why this cannot be an address; nil if it can.
    ///
    /// - Parameters:
    ///   - needsPort: Whether it must have the form `host:port`. Other transports than TLS have their own forms.
    ///   - anyPort: Whether port 0 is allowed, which lets the kernel choose a port.
    package static func fault(ofAddress address: String, needsPort: Bool = true, anyPort: Bool = false) -> String? {
        if needsPort, let fault = fault(ofHostAndPort: address, anyPort: anyPort) {
            return "\(quoted(address)) \(fault)"
        }
        guard address.unicodeScalars.contains(where: { isControl($0) || $0.properties.isDefaultIgnorableCodePoint })
        else { return nil }
        return "\(quoted(address)) has a control character or an invisible one in it; type the address again"
    }

    private static func fault(ofHostAndPort address: String, anyPort: Bool) -> String? {
        if let scheme = address.firstRange(of: "://"), address[..<scheme.lowerBound].allSatisfy(\.isLetter) {
            return "is a URL; write HOST:PORT without \(address[..<scheme.upperBound]), such as a.example:7001"
        }
        if address.contains(where: \.isWhitespace) { return "has a space or a line end in it; write a.example:7001" }
        if MemberAddress(address).peer != nil { return "is more than one address; write one HOST:PORT here" }
        let colon = address.lastIndex(of: ":")
        let port = colon.flatMap { UInt16(address[address.index(after: $0)...]) }
        if colon == address.startIndex, anyPort, let port {
            return "is not HOST:PORT; write 0.0.0.0:\(port) for all addresses"
        }
        guard let colon, colon != address.startIndex, let port, anyPort || port > 0, !address.contains("/") else {
            return "is not HOST:PORT; write a.example:7001 or [::1]:7001"
        }
        let host = address[..<colon]
        guard host.contains(":"), !(host.hasPrefix("[") && host.hasSuffix("]")) else { return nil }
        return "has more than one colon; write an IPv6 address as [::1]:7001"
    }

    private static func quoted(_ text: String) -> String { "\"\(escaped(text))\"" }

    /// Returns the text with each control character written as its bytes, `\xNN`.
    ///
    /// - Parameter kept: The control characters that stay.
    package static func escaped(_ text: String, keeping kept: String = "") -> String {
        func isEscaped(_ scalar: Unicode.Scalar) -> Bool {
            !(0x20..<0x7F).contains(scalar.value) && !kept.unicodeScalars.contains(scalar) && isControl(scalar)
        }
        guard text.unicodeScalars.contains(where: isEscaped) else { return text }
        return text.unicodeScalars.map { scalar in
            guard isEscaped(scalar) else { return String(scalar) }
            return scalar.utf8.map { "\\x" + hexadecimal($0, digits: 2) }.joined()
        }.joined()
    }
}

extension ConfigurationRequest {
    /// The refusal of a request with an address or a zone that must not be recorded.
    package func refusalOfText(needsPorts: Bool) -> RaftError? {
        var (address, zone): (String?, String?)
        switch self {
        case .membership(.add(_, let given, _)), .membership(.changeAddress(_, let given)): address = given
        case .add(_, let given, _, let name): (address, zone) = (given, name)
        case .zone(_, let name): zone = name
        case .membership, .preferredZone, .durableZones, .version, .programVersion, .standby: break
        }
        let fault =
            address.flatMap {
                needsPorts ? MemberAddress($0).fault() : MemberText.fault(ofAddress: $0, needsPort: false)
            } ?? MemberText.fault(ofZone: zone)
        return fault.map { RaftError(.invalidConfiguration, "change refused: \($0)") }
    }
}
