import RaftApplication

/// An actor that sends messages as it is told, and writes down what happens to it.
struct Pigeon: ReplicatedActor {
    static let kind = "pigeon"
    static let messages: [any ActorMessage<Self>.Type] = [Fly.self, Word.self, Counted.self, Refused.self]
    static let queries: [any ActorQuery<Self>.Type] = [Diary.self]
    var diary: [String] = []

    mutating func fire(_ receiver: String, in context: inout Context) { context.send(Word("alarm"), to: receiver) }

    mutating func undelivered(_ message: UndeliveredMessage, in context: inout Context) {
        diary.append("\(message.message(as: Word.self)?.text ?? message.name) is back: \(message.reason)")
    }

    enum Fly: ActorMessage {
        static let name = "fly"
        case tell([String], to: String)
        case ask(String, to: String)
        case askWithUnlistedReply(to: String)
        case sendUnlisted(to: String)
        case shout(byteCount: Int, to: String)
        case flood(count: Int, to: String)
        case setAlarm(to: String)
        /// Tells the last one directly, and then by way of the other.
        case race(via: String, to: String)
        case circle
        /// Also writes the text into the diary of the sender.
        case note(String, to: String)

        /// Returns the backlog to `"b"`.
        func apply(to pigeon: inout Pigeon, in context: inout Pigeon.Context) -> Int {
            switch self {
            case .tell(let texts, let id): for text in texts { context.send(Word(text), to: id) }
            case .ask(let text, let id): context.send(Word(text), to: id, reply: Counted.self)
            case .askWithUnlistedReply(let id): context.send(Word("hello"), to: id, reply: UnlistedReply.self)
            case .sendUnlisted(let id): context.send(Unlisted(), to: id)
            case .shout(let count, let id): context.send(Word(String(repeating: "a", count: count)), to: id)
            case .flood(let count, let id): for _ in 0..<count { context.send(Word(""), to: id) }
            case .setAlarm(let id): context.setTimer(id, after: .seconds(1))
            case .race(let other, let id):
                context.send(Word("first"), to: id)
                context.send(Fly.tell(["second"], to: id), to: other)
            case .circle: context.send(Fly.circle, to: context.id)
            case .note(let text, let id):
                pigeon.diary.append(text)
                context.send(Word(text), to: id)
            }
            return context.backlog(to: Pigeon.self, "b")
        }
    }

    struct Word: ActorMessage {
        static let name = "word"
        static let isOpenToClients = false
        var text: String
        var requiredVersion: UInt32 { text == "future" ? 9 : 0 }

        init(_ text: String) { self.text = text }

        func apply(to pigeon: inout Pigeon, in context: inout Pigeon.Context) -> Int {
            pigeon.diary.append("\(text) from \(context.sender?.id ?? "outside")")
            return pigeon.diary.count
        }
    }

    struct Counted: ActorReply {
        static let name = "counted"
        var text: String

        init(_ request: Word, reply: Int) { text = "\(request.text) is number \(reply)" }

        func apply(to pigeon: inout Pigeon, in context: inout Pigeon.Context) {
            pigeon.diary.append("\(text) at \(context.sender?.id ?? "")")
        }
    }

    struct UnlistedReply: ActorReply {
        static let name = "unlisted-reply"
        init(_ request: Word, reply: Int) {}
        func apply(to pigeon: inout Pigeon) {}
    }

    struct Unlisted: ActorMessage {
        static let name = "unlisted"
        func apply(to pigeon: inout Pigeon) {}
    }

    struct Refused: ActorMessage {
        static let name = "refused"
        func apply(to pigeon: inout Pigeon, in context: inout Pigeon.Context) { if context.isNew { context.remove() } }
    }

    struct Diary: ActorQuery {
        static let name = "diary"
        func answer(from pigeon: Pigeon) -> [String] { pigeon.diary }
    }
}

enum Loft: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Pigeon.self]
    static let keyLifetime = Duration.seconds(60)
    static func allows(_ call: ActorCall) -> Bool { true }
}
