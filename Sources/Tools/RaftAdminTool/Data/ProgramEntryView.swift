internal import RaftApplication

/// Shows a command of a program's own state machine or application.
struct ProgramEntryView {
    private let entry: ProgramEntry
    private var time: String? { entry.time.map { UTC.text($0.sinceEpoch.components.seconds) } }

    init(_ bytes: ArraySlice<UInt8>) { entry = ProgramEntry(bytes) }

    var text: String {
        let what =
            switch entry.content {
            case .json(let text), .own(let text): ByteText.legible(text)
            case .bytes(let bytes): ByteText.shown(bytes)
            }
        let details = [time, entry.caller.map { MemberText.escaped($0) }].compactMap(\.self)
        return details.isEmpty ? what : "\(what) (\(details.joined(separator: ", ")))"
    }

    var fields: [JSON.Field] {
        var fields: [JSON.Field] =
            switch entry.content {
            case .json(let text): [.init("command", .verbatim(text))]
            case .own(let text): [.init("text", .string(text))]
            case .bytes: []
            }
        if let time { fields.append(.init("time", .string(time))) }
        if let caller = entry.caller { fields.append(.init("caller", .string(caller))) }
        return fields
    }
}
