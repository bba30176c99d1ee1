internal import Raft

/// What the state of a replica holds. The bytes are estimates of its memory.
package struct StateSize: Equatable, Sendable {
    package struct Part: Equatable, Sendable {
        package var count = 0
        package var bytes = 0
    }

    package var actors = Part()
    package var timers = Part()
    package var keys = Part()
    package var messages = Part()
    /// The additional memory needed to decode all saved actors and timers, as a migration or the start of another build does.
    package var decodingBytes = 0
    /// The memory of removed actors that the next snapshot frees.
    package var removedBytes = 0

    var gauges: [String: Double] {
        [
            "stored_actors": actors.count, "stored_actor_bytes": actors.bytes,
            "stored_timers": timers.count, "stored_timer_bytes": timers.bytes,
            "stored_keys": keys.count, "stored_key_bytes": keys.bytes,
            "stored_messages": messages.count, "stored_message_bytes": messages.bytes,
        ].mapValues(Double.init)
    }
}

extension ApplicationEngine {
    /// As of the last ``measureState()``.
    package var stateSize: StateSize? { measurement.withLock { $0.size } }

    /// Updates ``stateSize`` soon. A group that rests is not woken.
    package func measureState() {
        // Requests must not pile up behind a state machine that hangs.
        let wasPending = measurement.withLock { exchange(&$0.isPending, with: true) }
        guard !wasPending else { return }
        raft.readState(after: .zero) { [measurement] machine, _ in
            let size = machine.size
            measurement.withLock { $0 = StateMeasurement(size: size) }
        } failure: { [measurement] _ in
            measurement.withLock { $0.isPending = false }
        }
    }
}

struct StateMeasurement {
    var size = StateSize()
    var isPending = false
}

extension HostedApplication {
    fileprivate var size: StateSize {
        var size = Machine.actorHooks?.size(application) ?? StateSize()
        size.timers = StateSize.Part(count: context.timers.count, bytes: context.timers.byteCount)
        // Assume that no timer is decoded yet.
        size.decodingBytes += size.timers.bytes
        size.keys = StateSize.Part(count: context.keys.count, bytes: context.keys.byteCount)
        size.messages = StateSize.Part(count: context.messageStore.count, bytes: context.messageStore.byteCount)
        return size
    }
}
