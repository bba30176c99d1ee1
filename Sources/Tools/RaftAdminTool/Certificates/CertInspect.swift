#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

struct CertInspect: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "inspect", abstract: "Print the contents of a certificate.", discussion: Failure.exitCodeHelp)

    @Argument(help: "A PEM file.") var file: String
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func run() throws {
        let info: CertificateInfo
        do { info = try CertificateInfo.inspect(file) } catch { throw Failure(error) }
        switch output {
        case .table:
            for (name, value) in Self.lines(info) {
                try Console.out(
                    name + String(repeating: " ", count: 13 - name.count) + ByteText.shown(Array(value.utf8)) + "\n")
            }
        case .json: try Console.out(Self.json(info).text + "\n")
        }
    }

    static func lines(_ info: CertificateInfo) -> [(String, String)] {
        [
            ("identity", info.uris.joined(separator: ", ")), ("subject", info.subject), ("issuer", info.issuer),
            ("hosts", hosts(info).joined(separator: ", ")), ("valid from", time(info.notBefore)),
            ("valid until", time(info.notAfter)), ("authority", info.isCA ? "yes" : "no"), ("key", info.keyType),
            ("serial", info.serial), ("fingerprint", info.fingerprint), ("key hash", info.keyHash),
        ].filter { !$0.1.isEmpty }
    }

    /// Each host once, in the certificate's order.
    private static func hosts(_ info: CertificateInfo) -> [String] {
        (info.dns + info.ips).reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }

    static func json(_ info: CertificateInfo) -> JSON {
        .object([
            .init("uris", .array(info.uris.map { .string($0) })), .init("subject", .string(info.subject)),
            .init("issuer", .string(info.issuer)), .init("dns", .array(info.dns.map { .string($0) })),
            .init("ips", .array(info.ips.map { .string($0) })), .init("notBefore", .string(time(info.notBefore))),
            .init("notAfter", .string(time(info.notAfter))), .init("isCA", .bool(info.isCA)),
            .init("keyType", .string(info.keyType)), .init("serial", .string(info.serial)),
            .init("fingerprint", .string(info.fingerprint)), .init("keyHash", .string(info.keyHash)),
        ])
    }

    /// Formats seconds since 1970 as ISO 8601, in UTC.
    static func time(_ seconds: Int64) -> String {
        Date(timeIntervalSince1970: Double(seconds)).formatted(.iso8601)
    }
}
