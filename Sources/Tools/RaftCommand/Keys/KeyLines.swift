internal import RaftKeyValueModel

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Keys as lines of text. Each line is a JSON object with `key` and `value` in base64, as etcd writes them.
///
///     {"key":"YQ==","value":"MQ=="}
///
/// The revisions and versions that etcd writes are ignored: they have no meaning in another cluster. Any other field is an
/// error, because a line with a misspelt `value` would empty its key.
enum KeyLines {
    struct Line: Equatable {
        let key: [UInt8]
        let value: [UInt8]
        /// Whether the key belongs to a lease, whose time the line does not have.
        let hasLease: Bool
        /// The id of that lease; nil also if the line has no whole number.
        var lease: UInt64?
    }

    private struct Fields: Decodable {
        private struct Name: CodingKey {
            let stringValue: String
            var intValue: Int? { nil }
            init(stringValue: String) { self.stringValue = stringValue }
            init?(intValue: Int) { nil }
        }
        struct Unknown: Error { let name: String }

        private static let known: Set = ["key", "value", "lease", "create_revision", "mod_revision", "version"]
        let line: Line

        init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: Name.self)
            if let name = fields.allKeys.map(\.stringValue).filter({ !Self.known.contains($0) }).min() {
                throw Unknown(name: name)
            }
            let lease = Name(stringValue: "lease")
            // A number from etcdctl, which jq may have rounded, and a text from the gateway.
            let id =
                (try? fields.decode(Double.self, forKey: lease))
                ?? (try? fields.decode(String.self, forKey: lease)).flatMap(Double.init)
            let namesLease = try fields.contains(lease) && !fields.decodeNil(forKey: lease)
            let text =
                (try? fields.decode(String.self, forKey: lease))
                ?? (try? fields.decode(Int64.self, forKey: lease)).map { "\($0)" }
            let exact = text.flatMap { UInt64($0) ?? Int64($0).map { UInt64(bitPattern: $0) } }
            line = Line(
                key: Array(try fields.decode(Data.self, forKey: Name(stringValue: "key"))),
                // Etcd omits an empty value.
                value: Array(try fields.decodeIfPresent(Data.self, forKey: Name(stringValue: "value")) ?? Data()),
                hasLease: namesLease && id != 0, lease: exact == 0 ? nil : exact)
        }
    }

    static func text(_ entry: KeyValue) -> String {
        var fields: [JSON.Field] = [
            .init("key", .string(JSON.base64(entry.key))), .init("value", .string(JSON.base64(entry.value))),
        ]
        // As text, because jq rounds large numbers.
        if let lease = entry.lease { fields.append(.init("lease", .string("\(lease)"))) }
        return JSON.object(fields).text + "\n"
    }

    /// Parses one line. Returns nil for an empty line.
    static func parse(_ line: some Collection<UInt8>, number: Int) throws(Failure) -> Line? {
        if line.allSatisfy({ $0 == 32 || $0 == 9 || $0 == 13 }) { return nil }
        do { return try JSONDecoder().decode(Fields.self, from: Data(line)).line } catch {
            let field = (error as? Fields.Unknown).map { ": it has the field \"\($0.name.prefix(64))\"" } ?? ""
            throw Failure(
                .refused,
                "line \(number) is not {\"key\":\"BASE64\",\"value\":\"BASE64\"}\(field); the lines before it are imported"
            )
        }
    }
}

/// Groups puts into transactions within the default limits of a server.
struct PutBatches {
    /// The server's default for `--max-txn-operations`.
    static let maximumCount = 128
    static let maximumBytes = 1 << 20

    private(set) var batch: [KeyValueTransaction.Operation] = []
    private var keys: Set<[UInt8]> = []
    private var byteCount = 0

    /// Adds a put to the current batch.
    ///
    /// - Returns: the previous batch, to be executed first, if it was full or already contained the key.
    mutating func add(_ key: [UInt8], _ value: [UInt8], lease: UInt64? = nil) -> [KeyValueTransaction.Operation]? {
        let isFull = batch.count == Self.maximumCount || (!batch.isEmpty && byteCount + value.count > Self.maximumBytes)
        let done = isFull || keys.contains(key) ? take() : nil
        batch.append(.put(key: key, value: value, lease: lease))
        keys.insert(key)
        byteCount += key.count + value.count
        return done
    }

    mutating func take() -> [KeyValueTransaction.Operation] {
        defer { self = PutBatches() }
        return batch
    }
}
