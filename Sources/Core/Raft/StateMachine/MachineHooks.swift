// This library wraps a program's state machine and commands in types of its own. A wrapper describes itself with
// one of these values, through a hidden requirement of its public protocol. No part has a default, so a new part does not
// compile until every wrapper supplies it. A program cannot create these values, so its own types have none.
// The requirement therefore defaults to nil, and the compiler does not notice a new wrapper that lacks its hooks.

/// How to look into a state machine of this library that holds a program's state.
@_documentation(visibility: internal)
public struct MachineHooks<Machine: StateMachine> {
    /// The whole replicated state, for digests; nil if the program's state is not `Codable`.
    package let codedState: (Machine) -> CodedState?
    /// The program's share of the state, for fingerprints.
    package let programState: (Machine) -> any StateMachine
    /// Visits the rest of the state, such as the timers, for fingerprints.
    package let forEachAddedField: (Machine, _ visit: (_ name: String, any Encodable) -> Void) -> Void
    /// What a failed test shows for a command.
    package let shownCommand: (Machine.Command) -> any Sendable
    /// What the program has returned. Tests compare it between the members.
    package let programOutput: (Machine.Output) -> any Sendable
    /// The versions at which the state machine migrates its state by itself.
    package let migrationVersions: () -> [UInt32]
    /// Migrates a state that nobody uses to the version of the settings, and returns what is wrong with the result.
    package let rehearseMigrations: (Machine, _ after: UInt32, Configuration) -> String?
    /// Takes who has messaged whom, or what was emitted, since the last call; nil without actors and events.
    package let takeSentMessages: ((inout Machine) -> [SealPart])?

    package init(
        codedState: @escaping (Machine) -> CodedState?,
        programState: @escaping (Machine) -> any StateMachine,
        forEachAddedField: @escaping (Machine, _ visit: (_ name: String, any Encodable) -> Void) -> Void,
        shownCommand: @escaping (Machine.Command) -> any Sendable,
        programOutput: @escaping (Machine.Output) -> any Sendable,
        migrationVersions: @escaping () -> [UInt32],
        rehearseMigrations: @escaping (Machine, _ after: UInt32, Configuration) -> String?,
        takeSentMessages: ((inout Machine) -> [SealPart])?
    ) {
        self.codedState = codedState
        self.programState = programState
        self.forEachAddedField = forEachAddedField
        self.shownCommand = shownCommand
        self.programOutput = programOutput
        self.migrationVersions = migrationVersions
        self.rehearseMigrations = rehearseMigrations
        self.takeSentMessages = takeSentMessages
    }
}

/// What the bytes of one of this library's commands say. No hook may decode anything of the program, because that may be
/// what traps.
@_documentation(visibility: internal)
public struct CommandHooks {
    /// What the command is for; nil if the bytes do not say.
    let subject: (ArraySlice<UInt8>) -> TrapSubject?
    /// The command to apply in place of one that is left out; nil for none. It is for commands that the leader would
    /// otherwise propose again. `timers` has the ``TrapSubject/item`` of those that have trapped, if they are known.
    let replacement: (_ payload: [UInt8], _ timers: Set<String>) -> [UInt8]?

    package init(
        subject: @escaping (ArraySlice<UInt8>) -> TrapSubject?,
        replacement: @escaping (_ payload: [UInt8], _ timers: Set<String>) -> [UInt8]?
    ) {
        self.subject = subject
        self.replacement = replacement
    }
}
