internal import Raft

// Finds out whether a message that refuses has changed its actor. Only a comparison with the earlier state can tell.
//
// Keeping that state is free until the message changes an array or a dictionary in it, which Swift then copies. For a large
// actor, that would be a copy for each message. So such an actor gets a twin, which is copied once, and applies each call after
// it. When the actor refuses, the twin still has the earlier state.
//
// Both ways give the same result, so replicas may differ in which actors have twins. A twin ends with its cell, as after a
// snapshot.

extension ActorTable.Cell {
    typealias Call = (inout Target, inout ActorInvocation) -> ActorHandler.Reply

    /// Runs the actor's code, and withdraws its refusal if it has also done something.
    @inline(__always)
    func run(_ call: Call, during invocation: inout ActorInvocation) -> ActorHandler.Reply {
        // Any other refusal has no consequence.
        let isChecked = invocation.agenda.checksRefusal && (invocation.agenda.hasKey || invocation.isNew)
        if let twin { return run(call, during: &invocation, andOn: twin, isChecked: isChecked) }
        return isChecked ? runAfterCopying(call, during: &invocation) : call(&state, &invocation)
    }

    @inline(never)
    private func runAfterCopying(_ call: Call, during invocation: inout ActorInvocation) -> ActorHandler.Reply {
        let earlier = state
        let reply = call(&state, &invocation)
        invocation.requests.isRefused = invocation.isOnlyRefusal && Self.isSame(earlier, state)
        copyCount &+= 1
        // Measuring costs more than copying a small state.
        if copyCount % 32 == 2, ValueSize.isLarge(state) { twin = ActorTable.Cell(state, birth: birth) }
        return reply
    }

    @inline(never)
    private func run(
        _ call: Call, during invocation: inout ActorInvocation, andOn twin: ActorTable.Cell<Target>, isChecked: Bool
    ) -> ActorHandler.Reply {
        var repetition = invocation
        let reply = call(&state, &invocation)
        if isChecked, invocation.isOnlyRefusal {
            invocation.requests.isRefused = twin.keepsState(in: call, during: &repetition)
        } else {
            if isChecked { invocation.requests.isRefused = false }
            _ = call(&twin.state, &repetition)
        }
        return reply
    }

    /// Takes constant time unless the call writes to the state.
    private func keepsState(in call: Call, during invocation: inout ActorInvocation) -> Bool {
        // While this copy lives, a write to an array moves it. So equal bytes mean an equal state.
        let earlier = state
        let earlierBytes = bytesOfState()
        _ = call(&state, &invocation)
        return withExtendedLifetime(earlier) { bytesOfState() == earlierBytes || Self.isSame(earlier, state) }
    }

    private func bytesOfState() -> [UInt8] { withUnsafeBytes(of: &state) { Array($0) } }

    private static func isSame(_ a: Target, _ b: Target) -> Bool {
        CodedValue.digest(of: a) == CodedValue.digest(of: b)
    }
}

/// Estimates whether a value is costly to copy, in bounded time, and without running its encoder.
private struct ValueSize {
    private var remainingCount = 256

    static func isLarge(_ value: Any) -> Bool {
        var size = ValueSize()
        size.add(value)
        return size.remainingCount < 0
    }

    private mutating func add(_ value: Any) {
        remainingCount -= 1
        if let text = value as? String {
            remainingCount -= text.utf8.count / 64
            return
        }
        let mirror = Mirror(reflecting: value)
        // `Data` hides its bytes from a mirror.
        if mirror.displayStyle == .struct, let bytes = value as? any RandomAccessCollection<UInt8> {
            remainingCount -= bytes.count / 64
            return
        }
        for child in mirror.children {
            guard remainingCount >= 0 else { return }
            add(child.value)
        }
    }
}
