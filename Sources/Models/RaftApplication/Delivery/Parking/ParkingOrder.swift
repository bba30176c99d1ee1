internal import Raft

/// An entry that changes ``ParkedMessages``.
struct ParkingOrder: Equatable, Sendable {
    enum Action: UInt8 {
        case retry = 1
        case drop
        /// The leader proposes it: see ``ParkedMessage/State/suspended``.
        case suspend
    }

    enum Selection: Equatable {
        case all
        /// The replies and returned messages that are held.
        case replies
        case undelivered
        case one(MessagePosition)

        var includesKeptReplies: Bool { self == .all || self == .replies }

        func contains(_ message: ParkedMessage) -> Bool {
            switch self {
            case .all: true
            case .replies: message.state != .undelivered && message.purpose != .message
            case .undelivered: message.state == .undelivered
            case .one(let id): message.id == id
            }
        }
    }

    let action: Action
    let selection: Selection

    var text: String {
        switch selection {
        case .all: "\(action) all parked messages"
        case .replies: "\(action) the held replies"
        case .undelivered: "\(action) the undelivered messages"
        case .one(let id): "\(action) parked message \(id.text)"
        }
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(action.rawValue)
        switch selection {
        case .all: bytes.append(1)
        case .replies: bytes.append(2)
        case .undelivered: bytes.append(3)
        case .one(let id):
            bytes.append(4)
            bytes.put(id)
        }
    }
}

extension ParkingOrder {
    init(from reader: inout ByteReader) throws(RaftError) {
        let unknown = RaftError(.corrupt, "the order for parked messages needs a later release")
        guard let action = Action(rawValue: try reader.take(UInt8.self)) else { throw unknown }
        self.action = action
        switch try reader.take(UInt8.self) {
        case 1: selection = .all
        case 2: selection = .replies
        case 3: selection = .undelivered
        case 4: selection = .one(try reader.takePosition())
        default: throw unknown
        }
    }
}
