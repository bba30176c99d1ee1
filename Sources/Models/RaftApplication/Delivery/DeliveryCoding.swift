internal import Raft

// The stored forms of routes, positions, acknowledgements and records.
//
//     route            u8 index of the sending group · u8 index of the receiving group
//     position         u64 term, u64 index of the sending entry · u64 count
//     key              u64 index of the sending entry · u64 hash of sender and receiver · u32 count
//     sent message     route · u64 term, u64 index, i64 time of the sending entry · u32 length and message
//     text             u16 length · bytes
//     acknowledgement  u64 that names the sender's outbox · position of the last message · u32 that rises with each
//                      message that is passed over or takes over the route
//
// Hosts also send acknowledgements to each other.

extension [UInt8] {
    mutating func put(_ route: MessageRoute) {
        append(route.source)
        append(route.destination)
    }

    mutating func put(entry: LogID) {
        put(entry.term.rawValue)
        put(entry.index.rawValue)
    }

    mutating func put(_ position: MessagePosition) {
        put(entry: position.entry)
        put(position.number)
    }

    mutating func put(_ acknowledgement: Acknowledgement) {
        put(acknowledgement.origin)
        put(acknowledgement.last)
        put(acknowledgement.round)
    }
}

extension ByteReader {
    mutating func takeRoute() throws(RaftError) -> MessageRoute {
        MessageRoute(source: try take(UInt8.self), destination: try take(UInt8.self))
    }

    mutating func takeEntry() throws(RaftError) -> LogID {
        LogID(term: Term(try take(UInt64.self)), index: LogIndex(try take(UInt64.self)))
    }

    mutating func takePosition() throws(RaftError) -> MessagePosition {
        MessagePosition(entry: try takeEntry(), number: try take(UInt64.self))
    }

    mutating func takeAcknowledgement() throws(RaftError) -> Acknowledgement {
        Acknowledgement(origin: try take(UInt64.self), last: try takePosition(), round: try take(UInt32.self))
    }
}

extension [UInt8] {
    mutating func put(_ key: UnloggedMessages.Key) {
        put(key.index.rawValue)
        put(key.pair)
        put(key.number)
    }

    mutating func put(_ message: MessageRecord.Message) {
        put(message.route)
        put(entry: message.entry)
        put(message.time.nanoseconds)
        put(counted: message.bytes)
    }
}

extension ByteReader {
    mutating func takeUnloggedKey() throws(RaftError) -> UnloggedMessages.Key {
        UnloggedMessages.Key(
            index: LogIndex(try take(UInt64.self)), pair: try take(UInt64.self), number: try take(UInt32.self))
    }

    mutating func takeRecordedMessage() throws(RaftError) -> MessageRecord.Message {
        MessageRecord.Message(
            route: try takeRoute(), entry: try takeEntry(), time: LeaderTime(nanoseconds: try take(Int64.self)),
            bytes: try takeCounted())
    }
}
