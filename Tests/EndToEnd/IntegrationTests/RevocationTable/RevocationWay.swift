/// How keys are revoked. Each way has a key of each role, and an unrevoked twin. The twin has the same name,
/// unless that name is what is revoked.
enum RevocationWay: String, CaseIterable {
    case byName, bySerial
    /// The root revokes the intermediate that has issued the keys.
    case withIntermediate
    /// The intermediate revokes them.
    case byIntermediate
    case byDelta, inCAFile, inListFile

    private static let roles = ["client", "admin", "peer"]
    private func name(isTwin: Bool) -> String { self == .byName && !isTwin ? "7" : "8" }

    /// The files are `STEM.pem` and `STEM.key`.
    func stem(of role: String, isTwin: Bool) -> String { "\(isTwin ? "twins/" : "")\(rawValue)-\(role)" }

    /// A script that signs the root again, because those of `raft cert ca` allow no intermediates.
    static let allowIntermediates = #"""
        printf 'basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign,cRLSign\n' >root.cnf
        openssl x509 -in ca.pem -key ca-key.pem -clrext -extfile root.cnf -days 999 -out root.crt
        mv root.crt ca.pem
        """#

    /// A script that issues the keys.
    var issue: String {
        let hasIntermediate = [.withIntermediate, .byIntermediate].contains(self)
        var lines = ["mkdir -p twins"]
        if hasIntermediate {
            lines.append(
                """
                openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=\(self) -days 900 \
                -CA ca.pem -CAkey ca-key.pem -addext keyUsage=keyCertSign,cRLSign -out \(self).crt -keyout \(self).key
                """)
        }
        for role in Self.roles {
            for isTwin in [false, true] {
                let stem = stem(of: role, isTwin: isTwin)
                let isBelow = hasIntermediate && !(isTwin && self == .withIntermediate)
                lines.append(
                    "$RAFT cert issue --cluster test --role \(role) --name \(name(isTwin: isTwin)) "
                        + "--cert \(stem).pem --key \(stem).key " + (isBelow ? intermediate : ""))
                if isBelow { lines.append("cat \(self).crt >>\(stem).pem") }
            }
        }
        return lines.joined(separator: "\n")
    }

    private var intermediate: String { "--ca \(self).crt --ca-key \(self).key" }

    /// Without a context, the list is only written.
    private static func write(_ arguments: String) -> String { "$RAFT cert revoke \(arguments) || [ $? = 4 ]" }

    /// A script that writes the lists: into `crl.pem`, or into the files of member 1.
    var revoke: String {
        let files = Self.roles.map { stem(of: $0, isTwin: false) + ".pem" }
        let all = files.joined(separator: " ")
        let serials = files.map { "$(openssl x509 -noout -serial -in \($0) | cut -d= -f2)" }
        switch self {
        case .byName: return Self.write(Self.roles.map { "--name \($0)/\(name(isTwin: false))" }.joined(separator: " "))
        case .bySerial: return Self.write(serials.map { "--serial \($0)" }.joined(separator: " "))
        case .withIntermediate: return Self.write("\(self).crt")
        case .byIntermediate: return Self.write("\(all) \(intermediate)")
        case .inCAFile: return Self.write("\(all) --crl appended") + "\ncat appended >>ca-of-1"
        case .inListFile: return Self.write("\(all) --crl lists-of-1")
        case .byDelta:
            return #"""
                printf 'R\t491231000000Z\t200101000000Z\t%s\tunknown\t/CN=x\n' \#(serials.joined(separator: " ")) >index
                echo 64 >number
                printf '[c]\ndatabase=index\ncrlnumber=number\n[delta]\n2.5.29.27=critical,ASN1:INTEGER:1\n' >delta.cnf
                openssl ca -config delta.cnf -name c -gencrl -crlexts delta -crldays 1 -md sha256 \
                    -cert ca.pem -keyfile ca-key.pem >>ca-of-1
                """#
        }
    }
}
