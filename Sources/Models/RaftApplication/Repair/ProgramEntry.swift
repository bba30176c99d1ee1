internal import Raft

/// A command of any program, as its bytes.
struct OpaqueCommand: ReplicatedCommand {
    let bytes: ArraySlice<UInt8>
    init(decoding bytes: ArraySlice<UInt8>) { self.bytes = bytes }
    func encode(into bytes: inout [UInt8]) { bytes += self.bytes }
}

/// What can be said about a program's entry without its types.
package struct ProgramEntry {
    package enum Content: Equatable {
        case json(String)
        /// A command that is not `Codable`.
        case bytes([UInt8])
        /// An entry of the library, in words.
        case own(String)
    }
    package let content: Content
    package private(set) var time: LeaderTime?
    package private(set) var caller: String?

    package init(_ payload: ArraySlice<UInt8>) {
        switch (try? HostedCommand<OpaqueCommand>(decoding: payload))?.content {
        case nil, .bare: content = Self.content(of: payload)
        case .command(let command, let time, let caller):
            content = Self.content(of: command.bytes)
            (self.time, self.caller) = (time, caller)
        case .upkeep(let time, let done):
            content = .own("fire the due timers" + AgendaRepair.text(ofDone: done))
            self.time = time
        case .messages(let time, let entry):
            content = .own(entry.text)
            self.time = time
        case .effects(let time, let part):
            content = .own(part.text)
            self.time = time
        case .repair(let time, let repair):
            content = .own(repair.text)
            self.time = time
        }
    }

    private static func content(of bytes: ArraySlice<UInt8>) -> Content {
        CodedValue.json(of: bytes).map(Content.json) ?? .bytes(Array(bytes))
    }
}

extension AgendaRepair {
    fileprivate static func text(ofDone done: [EffectID]) -> String {
        let ids = done.filter { EffectNote($0) == nil }.map(\.description).joined(separator: " ")
        return done.isEmpty ? "" : "; effects done: \(ids)"
    }

    var text: String {
        switch self {
        case .dropTimer(let bytes): "drop timer \(ShownValue(bytes: bytes).text)"
        case .resumeTimer(let bytes):
            bytes.map { "resume timer \(ShownValue(bytes: $0).text)" } ?? "resume all held timers"
        case .resetTime(let from, let to, let movesTimers):
            "set the time back by \((LeaderTime(nanoseconds: from) - LeaderTime(nanoseconds: to)).components.seconds) s, \(movesTimers ? "with" : "without") the timers"
        case .giveUp(let id, _), .passedGiveUp(let id): "give up effect \(id)"
        case .guardedUpkeep(let done, _, _): "fire the due timers that are not held" + Self.text(ofDone: done)
        case .skippedUpkeep, .passedUpkeep: "hold the due timers"
        }
    }
}
