internal import Raft

/// One call of one client on one key, as observed by the client. A history consists of such calls.
///
/// A history contains every read, and every call that had or may have had an effect. It omits calls that certainly had
/// no effect, because they were refused or never sent: nothing follows from them.
///
/// ## The file format
///
/// Each line contains one JSON object (``HistoryFormat``) with exactly these fields. The order of the lines does not
/// matter.
///
/// | field | what |
/// |---|---|
/// | `client` | the number of the client; does not affect the result |
/// | `key` | text |
/// | `op` | `put`, `get`, `cas` or `append` |
/// | `in` | the argument of the call, see below |
/// | `out` | the answer, see below; null if the outcome is unknown |
/// | `call_ns` | when the call began, in nanoseconds; all calls of a history use the same monotonic clock |
/// | `return_ns` | when the answer arrived, in nanoseconds, not before `call_ns`; null if the outcome is unknown |
///
/// | `op` | `in` | `out` |
/// |---|---|---|
/// | `put` | the new value: text | `"ok"` |
/// | `get` | null | the value: text, or null if the key was absent |
/// | `cas` | `[expected, new]`; `expected` is null for "the key is absent" | true: the key had the expected value and was set to `new`. false: it had another value, and nothing changed |
/// | `append` | text to append to the value; an absent key counts as empty | `"ok"` |
///
/// If the outcome is unknown, the call may take effect at any time after it began, or never.
package struct HistoryOperation: Hashable, Sendable {
    /// The called operation.
    package enum Kind: Hashable, Sendable {
        case put(String)
        case get
        /// Sets the key to `new` if it is `expected`; nil for absent.
        case compareAndSwap(expected: String?, new: String)
        /// Appends text to the value. An absent key counts as empty.
        case append(String)
    }

    /// The answer to a call.
    package enum Result: Hashable, Sendable {
        /// A put or an append has taken effect.
        case done
        /// The value that a get found, or nil if the key was absent.
        case value(String?)
        /// Whether a compare-and-swap found the expected value and set the new one.
        case swapped(Bool)
    }

    /// The client that made the call. A client makes one call at a time.
    package let client: UInt64
    /// The key. Every key is an independent register.
    package let key: String
    package let kind: Kind
    /// When the call began, in nanoseconds from 0. All calls of a history use the same monotonic clock.
    package let callNanoseconds: Int64
    /// The answer, or nil if the outcome is unknown.
    package private(set) var result: Result?
    /// When the answer arrived. Nil exactly if ``result`` is nil.
    package private(set) var returnNanoseconds: Int64?

    /// Creates a call with an unknown outcome. Call ``finish(_:at:)`` when the answer arrives.
    ///
    /// - Precondition: `callNanoseconds` is not negative.
    package init(client: UInt64, key: String, kind: Kind, callNanoseconds: Int64) {
        precondition(callNanoseconds >= 0, "a call at \(callNanoseconds) ns")
        self.client = client
        self.key = key
        self.kind = kind
        self.callNanoseconds = callNanoseconds
    }

    /// Records the answer.
    ///
    /// - Precondition: `result` is possible for this kind of call, and `nanoseconds` is not before the call.
    package mutating func finish(_ result: Result, at nanoseconds: Int64) {
        precondition(kind.allows(result), "\(kind) cannot end with \(result)")
        precondition(nanoseconds >= callNanoseconds, "returned at \(nanoseconds) ns, called at \(callNanoseconds) ns")
        self.result = result
        returnNanoseconds = nanoseconds
    }

    /// Returns this call with its answer.
    package func finished(_ result: Result, at nanoseconds: Int64) -> HistoryOperation {
        var copy = self
        copy.finish(result, at: nanoseconds)
        return copy
    }
}

extension HistoryOperation.Kind {
    func allows(_ result: HistoryOperation.Result) -> Bool {
        switch (self, result) {
        case (.put, .done), (.append, .done), (.get, .value), (.compareAndSwap, .swapped): true
        default: false
        }
    }
}

extension HistoryOperation: CustomStringConvertible {
    /// Such as `client 3: put "a" → ok, 1000…2000 ns`. Always on one line, whatever the texts contain.
    package var description: String {
        "client \(client): \(call) → \(answer), \(callNanoseconds)…\(returnNanoseconds.map { "\($0)" } ?? "") ns"
    }

    var call: String {
        func shown(_ text: String?) -> String { text.map(JSONText.quoted) ?? "absent" }
        return switch kind {
        case .put(let value): "put \(shown(value))"
        case .get: "get"
        case .compareAndSwap(let expected, let new): "cas \(shown(expected)) to \(shown(new))"
        case .append(let text): "append \(shown(text))"
        }
    }

    var answer: String {
        switch result {
        case nil: "unknown"
        case .done: "ok"
        case .value(let value): value.map(JSONText.quoted) ?? "absent"
        case .swapped(let isSwapped): isSwapped ? "swapped" : "not swapped"
        }
    }
}
