package import Raft

extension HostedApplication: CodedStateWrapper {
    /// The timers are sorted only when it is encoded, which may be on another thread.
    private struct Whole: Encodable {
        enum CodingKeys: CodingKey { case state, time, timers, effects }
        let state: any Encodable
        let context: ApplicationContext<Machine>

        func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(state, forKey: .state)
            try container.encode(context.now.nanoseconds, forKey: .time)
            try container.encode(context.timers.records, forKey: .timers)
            try container.encode(context.effects.records, forKey: .effects)
        }
    }

    package var codedState: CodedState? {
        guard var state = CodedState.of(application) else { return nil }
        state.value = Whole(state: state.value, context: context)
        state.include(TimerTable<Machine.Timer>.Record.self)
        state.include(PendingEffects<Machine.Effect>.Record.self)
        return state
    }
}

/// Wraps a program's own command or output, which a failed test shows instead.
package protocol ProgramValue {
    var programValue: any Sendable { get }
}

extension HostedCommand: ProgramValue {
    package var programValue: any Sendable {
        switch content {
        case .bare(let command), .command(let command, _, _): command
        default: "timers fire and effects end"
        }
    }
}

extension HostedOutput: ProgramValue {
    package var programValue: any Sendable {
        switch content {
        case .bare(let output), .output(let output, _): (output as? any ProgramValue)?.programValue ?? output
        default: ()
        }
    }
}
