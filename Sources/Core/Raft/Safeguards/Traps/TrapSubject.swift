/// What a program's code was working on when it trapped or hung.
package struct TrapSubject: Hashable, Sendable {
    package enum Activity: UInt8, Sendable {
        /// Decoding, permitting or applying a command, or encoding its output.
        case command = 1
        case timer, query, effect
        /// Coding or migrating the whole state, or applying commands that cannot be told apart. No entry is passed over for it.
        case state

        /// Whether the state holds such work under an id.
        var hasItems: Bool { self == .timer || self == .effect }
    }

    package enum Failure: UInt8, Sendable {
        case trap
        /// The code may still return.
        case hang
        /// A lack of memory, or a kill. It may have another cause than the subject.
        case ending
        case endlessHang
    }

    package var activity: Activity
    package var failure = Failure.trap
    /// Equal for all calls that are held together: those of one name to one actor. Empty for a whole ``family``.
    package var key: String
    /// The name of the code, such as `account/deposit`; empty if it has none.
    package var family: String
    /// Of a timer or an effect, its id in `raft timer` or `raft effect`. Otherwise the key.
    package var item: String
    /// Such as `query "history" of wallet "ann", from raft://shop/client/app`.
    package var text: String

    package init(_ activity: Activity, key: String, family: String = "", item: String? = nil, text: String) {
        self.activity = activity
        self.key = key.cut(toBytes: 500)
        self.family = family.cut(toBytes: 200)
        self.item = item ?? self.key
        self.text = text.cut(toBytes: 800)
    }

    /// Stands for the command of an entry that has not been read yet.
    init(unread entry: LogID) { self.init(.command, key: "\(entry)", text: "a command") }

    /// Stands for all calls of a name.
    package init(_ activity: Activity, name: String, because reason: String) {
        let noun = activity == .command ? "message" : "\(activity)"
        self.init(activity, key: "", family: name, text: "\(noun) \(name) is held everywhere, because \(reason)")
    }

    package var isName: Bool { key.isEmpty && !family.isEmpty }

    /// Names an encoded command without running the program's code.
    package init<Command: ReplicatedCommand>(_ bytes: ArraySlice<UInt8>, of _: Command.Type) {
        self =
            Command.commandHooks?.subject(bytes)
            ?? TrapSubject(
                .command, key: String(StableHash.fnv(bytes), radix: 16),
                text: "a \(Command.self) of \(bytes.count) bytes")
    }

    /// Names the command of an entry in the same way.
    init(_ entry: Entry, of command: (some ReplicatedCommand).Type) {
        self.init(entry.kind.command(in: entry.payload), of: command)
    }

    func isSame(_ other: TrapSubject) -> Bool { (activity, key, family) == (other.activity, other.key, other.family) }

    func adding(_ words: String) -> TrapSubject {
        TrapSubject(activity, key: key, family: family, item: item, text: text + words).after(failure)
    }

    func after(_ failure: Failure) -> TrapSubject {
        var subject = self
        subject.failure = failure
        return subject
    }

    var isHang: Bool { failure == .hang || failure == .endlessHang }

    /// What has happened.
    var report: String {
        if isName { return MemberText.escaped(text) }
        let event =
            switch failure {
            case .trap: "the program has trapped"
            case .hang, .endlessHang: "the program hangs"
            case .ending: "the process has run out of memory or was killed"
            }
        return "\(event) in \(MemberText.escaped(text))"
    }

    package func from(_ caller: String?) -> TrapSubject {
        caller.map { adding(", from \($0)") } ?? self
    }

    package static let savingState = TrapSubject(.state, key: "save", text: "encoding the state or reading it back")
    static let digestingState = TrapSubject(.state, key: "digest", text: "stateDigest")
    static let restoringState = TrapSubject(.state, key: "restore", text: "decoding a snapshot")
    static let applyingRun = TrapSubject(.state, key: "apply", text: "applying a batch of commands")
    static let applyingMembers = TrapSubject(.state, key: applyingRun.key, text: "applyMembers")

    package static func migration(to version: UInt32) -> TrapSubject {
        TrapSubject(.state, key: applyingRun.key, text: "the migration to version \(version)")
    }
}

extension [UInt8] {
    mutating func put(_ text: String) { put(counted: Array(text.utf8)) }

    mutating func put(_ subject: TrapSubject) {
        self += [subject.activity.rawValue, subject.failure.rawValue]
        // The stored form has three texts. An id has no space.
        let key = subject.item == subject.key ? subject.key : "\(subject.item) \(subject.key)"
        for text in [key, subject.family, subject.text] { put(text) }
    }

    mutating func put(_ id: LogID) {
        put(id.index.rawValue)
        put(id.term.rawValue)
    }
}

extension ByteReader {
    mutating func takeText() throws(RaftError) -> String { String(decoding: try takeCounted(), as: UTF8.self) }

    mutating func takeSubject() throws(RaftError) -> TrapSubject {
        let numbers = (try take(UInt8.self), try take(UInt8.self))
        guard let activity = TrapSubject.Activity(rawValue: numbers.0),
            let failure = TrapSubject.Failure(rawValue: numbers.1)
        else { throw RaftError(.corrupt, "kind \(numbers) of a trap needs a later release") }
        var key = try takeText()
        var item: String?
        if activity.hasItems, let space = key.utf8.firstIndex(of: UInt8(ascii: " ")) {
            item = String(decoding: key.utf8[..<space], as: UTF8.self)
            key = String(decoding: key.utf8[space...].dropFirst(), as: UTF8.self)
        }
        return TrapSubject(activity, key: key, family: try takeText(), item: item, text: try takeText()).after(failure)
    }

    mutating func takeLogID() throws(RaftError) -> LogID {
        let index = LogIndex(try take(UInt64.self))
        return LogID(term: Term(try take(UInt64.self)), index: index)
    }
}
