internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel

/// Shows one log entry as text or JSON.
struct EntryView {
    let entry: Entry
    private let content: Result<EntryContent, RaftError>

    private let isKeyValue: Bool

    /// - Parameter isKeyValue: false for another state machine's entry, whose bytes may look like a command by chance.
    init(_ entry: Entry, isKeyValue: Bool = true) {
        self.entry = entry
        self.isKeyValue = isKeyValue
        content = Result { () throws(RaftError) in try EntryContent(entry) }
    }

    var kind: String {
        switch entry.kind {
        case .blank: "blank"
        case .command: "command"
        case .configuration: "members"
        case .sessionCommand: "session-command"
        case .session: "session"
        }
    }

    /// The content of the entry, in one line.
    var text: String {
        switch content {
        case .failure(let error): "unreadable: \(error.message)"
        case .success(.blank): "start of a term"
        case .success(.command(let bytes)): text(bytes)
        case .success(.sessionCommand(let request, let bytes)):
            "session \(request.session), command \(request.sequence): \(text(bytes))"
        case .success(.session(let text)): text
        case .success(.configuration(let configuration)): "\(configuration)"
        }
    }

    /// A command as text. Commands of another state machine are shown as JSON, or as bytes.
    private func text(_ bytes: ArraySlice<UInt8>) -> String {
        guard isKeyValue else { return ProgramEntryView(bytes).text }
        return command(bytes).map(Self.text) ?? ByteText.shown(Array(bytes))
    }

    private func command(_ bytes: ArraySlice<UInt8>) -> StoreCommand? {
        isKeyValue ? try? StoreCommand(KeyValueCommand(decoding: bytes)) : nil
    }

    private static func text(_ command: StoreCommand) -> String {
        switch command {
        case .request(.user(let name), let inner): "\(text(inner)) (user \(name))"
        case .request(_, let inner): text(inner)
        case .changeAccess(let change): "\(change)"
        case .checkpointLeases(let checkpoint): "idle times of \(checkpoint.idleMilliseconds.count) leases"
        case .refuse(let reason): "refused: \(reason)"
        case .raiseRevision(let revision): "continue with revision \(revision)"
        case .setQuota: ""
        case .put(let key, let value): "put \(ByteText.shown(key)) \(ByteText.shown(value))"
        case .delete(let key): "delete \(ByteText.shown(key))"
        case .compareAndSwap(let key, let expectation, let value):
            "put \(ByteText.shown(key)) \(ByteText.shown(value)) \(text(expectation))"
        case .transaction(let transaction): TransactionText.shown(transaction).joined(separator: "; ")
        case .compact(let revision): "compact through \(revision)"
        case .grant(let milliseconds): "grant a lease of \(milliseconds) ms"
        case .revoke(let lease): "end lease \(lease)"
        }
    }

    private static func text(_ expectation: KeyValueCommand.Expectation) -> String {
        switch expectation {
        case .value(let value): "if its value is \(ByteText.shown(value))"
        case .revision(let revision): "if its revision is \(revision)"
        case .absent: "if it is absent"
        }
    }

    var json: JSON {
        let own: [JSON.Field] =
            switch content {
            case .failure(let error): [.init("unreadable", .string(error.message))]
            case .success(.blank): []
            case .success(.command(let bytes)): fields(bytes)
            case .success(.sessionCommand(let request, let bytes)):
                [
                    .init("session", .number(request.session.rawValue)), .init("sequence", .number(request.sequence)),
                ] + fields(bytes)
            case .success(.session(let text)): [.init("text", .string(text))]
            case .success(.configuration(let configuration)): [.init("text", .string("\(configuration)"))]
            }
        return .object(
            [
                .init("index", .number(entry.id.index.rawValue)), .init("term", .number(entry.id.term.rawValue)),
                .init("kind", .string(kind)), .init("bytes", .number(UInt64(entry.payload.count))),
            ] + own)
    }

    private func fields(_ bytes: ArraySlice<UInt8>) -> [JSON.Field] {
        command(bytes).map(Self.fields) ?? [JSON.bytes("payload", Array(bytes))]
            + (isKeyValue ? [] : ProgramEntryView(bytes).fields)
    }

    private static func fields(_ command: StoreCommand) -> [JSON.Field] {
        switch command {
        case .request(.user(let name), let inner): fields(inner) + [.init("user", .string(name))]
        case .request(_, let inner): fields(inner)
        case .changeAccess(let change):
            [.init("operation", .string("auth")), .init("text", .string("\(change)"))]
        case .checkpointLeases(let checkpoint):
            [
                .init("operation", .string("checkpoint")),
                .init("leases", .number(UInt64(checkpoint.idleMilliseconds.count))),
            ]
        case .refuse(let reason): [.init("operation", .string("refuse")), .init("text", .string(reason))]
        case .raiseRevision(let revision):
            [.init("operation", .string("raise")), .init("revision", .number(revision))]
        // As release 0.3.0 shows it.
        case .setQuota: fields(.transaction(KeyValueTransaction()))
        case .put(let key, let value):
            [.init("operation", .string("put")), JSON.bytes("key", key), JSON.bytes("value", value)]
        case .delete(let key): [.init("operation", .string("delete")), JSON.bytes("key", key)]
        case .compareAndSwap(let key, let expectation, let value):
            [.init("operation", .string("cas")), JSON.bytes("key", key), JSON.bytes("value", value)]
                + [expected(expectation)]
        case .transaction(let transaction):
            [
                .init("operation", .string("txn")),
                .init("clauses", .array(TransactionText.shown(transaction).map { .string($0) })),
            ]
        case .compact(let revision):
            [.init("operation", .string("compact")), .init("through", .number(revision))]
        case .grant(let milliseconds):
            [.init("operation", .string("grant")), .init("milliseconds", .number(milliseconds))]
        case .revoke(let lease): [.init("operation", .string("revoke")), .init("lease", .number(lease))]
        }
    }

    private static func expected(_ expectation: KeyValueCommand.Expectation) -> JSON.Field {
        switch expectation {
        case .value(let value): JSON.bytes("expectedValue", value)
        case .revision(let revision): .init("expectedRevision", .number(revision))
        case .absent: .init("expectedAbsent", .bool(true))
        }
    }
}

/// A table that can be printed row by row: its column widths are computed from the last entry of the log.
struct EntryTable {
    private let widths: [Int]

    init(last: LogID) {
        widths = [max(5, "\(last.index)".count), max(4, "\(last.term)".count), 15, 7]
    }

    var header: String { line(["INDEX", "TERM", "KIND", "BYTES", "WHAT"]) }

    func row(_ view: EntryView) -> String {
        line(["\(view.entry.id.index)", "\(view.entry.id.term)", view.kind, "\(view.entry.payload.count)", view.text])
    }

    private func line(_ cells: [String]) -> String {
        var line = ""
        for (cell, width) in zip(cells, widths) {
            line += cell + String(repeating: " ", count: max(0, width - cell.count) + 2)
        }
        return line + cells[widths.count] + "\n"
    }
}
