internal import CProtobufC
package import CRaftProtos
internal import Raft

/// `raft.host.v1.Shipment`: what the groups of one host send to the leader of a group.
package struct DeliverRequest: Hashable, MappedMessage {
    package var batches: [MessageBatch]
    /// The caller cannot reach the leader.
    package var forwards: Bool

    package init(batches: [MessageBatch], forwards: Bool = false) {
        self.batches = batches
        self.forwards = forwards
    }

    package static let format = MessageFormat(
        raft__host__v1__shipment__init, Self(batches: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Host__V1__Shipment, _ field: FieldMapper) {
        field.messages(&batches, &message.parcels, &message.n_parcels)
        field(&forwards, &message.forwards)
    }
}

/// `raft.host.v1.Parcel`: messages from the actors of one group to those of another.
package struct MessageBatch: Hashable, MappedMessage {
    package var entries: [[UInt8]]
    /// One for each entry, or none.
    package var histories: [[UInt8]]
    /// One for each entry, or none. That of an entry without a trace is empty.
    package var traces: [String] = []

    package init(entries: [[UInt8]], histories: [[UInt8]] = []) {
        self.entries = entries
        self.histories = histories
    }

    package static let format = MessageFormat(
        raft__host__v1__parcel__init, Self(entries: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Host__V1__Parcel, _ field: FieldMapper) {
        field.list(&entries, &message.entries, &message.n_entries)
        field.list(&histories, &message.histories, &message.n_histories)
        field.list(&traces, &message.traces, &message.n_traces)
    }
}
