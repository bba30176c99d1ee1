/// Shows one log entry as text or JSON.
struct EntryView {
    let entry: Entry
    private let content: Result<EntryContent, RaftError>

    private let server: (any ServerData.Type)?

    /// - Parameter server: nil for another state machine's entry, whose bytes may look like a command by chance.
    init(_ entry: Entry, server: (any ServerData.Type)?) {
        (self.entry, self.server) = (entry, server)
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
            "session \(request.session), command \(request.sequence)\(entry.keyHashText.map { ", key hash \($0)" } ?? ""): \(text(bytes))"
        case .success(.session(let text)), .success(.note(let text)): text
        case .success(.configuration(let configuration)): "\(configuration)"
        }
    }

    /// A command as text. Commands of another state machine are shown as JSON, or as bytes.
    private func text(_ bytes: ArraySlice<UInt8>) -> String {
        guard let server else { return ProgramEntryView(bytes).text }
        return server.describe(command: bytes)?.text ?? ByteText.shown(Array(bytes))
    }

    var json: JSON {
        let own: [JSON.Field] =
            switch content {
            case .failure(let error): [.init("unreadable", .string(error.message))]
            case .success(.blank): []
            case .success(.note(let text)): [.init("note", .string(text))]
            case .success(.command(let bytes)): fields(bytes)
            case .success(.sessionCommand(let request, let bytes)):
                [
                    .init("session", .number(request.session.rawValue)), .init("sequence", .number(request.sequence)),
                ] + keyFields + fields(bytes)
            case .success(.session(let text)): [.init("text", .string(text))]
            case .success(.configuration(let configuration)): [.init("text", .string("\(configuration)"))]
            }
        return .object(
            [
                .init("index", .number(entry.id.index.rawValue)), .init("term", .number(entry.id.term.rawValue)),
                .init("kind", .string(kind)), .init("bytes", .number(UInt64(entry.payload.count))),
            ] + own)
    }

    private var keyFields: [JSON.Field] { entry.keyHashText.map { [.init("keyHash", .string($0))] } ?? [] }

    private func fields(_ bytes: ArraySlice<UInt8>) -> [JSON.Field] {
        server?.describe(command: bytes)?.fields ?? [JSON.bytes("payload", Array(bytes))]
            + (server != nil ? [] : ProgramEntryView(bytes).fields)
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
