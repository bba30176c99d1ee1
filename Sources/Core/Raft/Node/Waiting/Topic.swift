/// A part of a state that callers wait for: one actor. It is a hash, so a waiter is now and then asked in vain.
package struct Topic: Hashable, Sendable {
    let hash: UInt64

    package init(hash: UInt64) { self.hash = hash }
}

/// A query whose answer depends on one topic alone.
package protocol TopicQuery {
    var topic: Topic { get }
}
