/// The possible states of a key, as small numbers. Equal numbers mean equal bytes.
struct RegisterStates {
    typealias State = Int32
    static let absent: State = 0
    /// Any text that no remaining call finds, and that is not the beginning of a text that one finds.
    static let any: State = -1

    /// The text of each state, at position `state - 1`.
    private var texts: [[UInt8]] = []
    private var known: [[UInt8]: State] = [:]
    private struct Pair: Hashable {
        var state: State
        var text: State
    }
    private var appended: [Pair: State] = [:]

    /// Compares bytes. `String` treats two encodings of one accented letter as equal, but the store does not.
    mutating func state(_ text: String?) -> State { text.map { state(bytes: Array($0.utf8)) } ?? Self.absent }

    private mutating func state(bytes: [UInt8]) -> State {
        if let state = known[bytes] { return state }
        texts.append(bytes)
        known[bytes] = State(texts.count)
        return State(texts.count)
    }

    /// Returns the state after `text` was appended to `state`.
    mutating func append(_ text: State, to state: State) -> State {
        if state == Self.any { return state }
        let pair = Pair(state: state, text: text)
        if let result = appended[pair] { return result }
        let result = self.state(bytes: bytes(state) + bytes(text))
        appended[pair] = result
        return result
    }

    /// Whether appending text can turn `state` into `target`.
    func isPrefix(_ state: State, of target: State) -> Bool {
        if state == target { return true }
        guard state != Self.any, target != Self.absent else { return false }
        let (short, long) = (bytes(state), bytes(target))
        return short.count <= long.count && long[..<short.count] == short[...]
    }

    private func bytes(_ state: State) -> [UInt8] { state == Self.absent ? [] : texts[Int(state) - 1] }
}
