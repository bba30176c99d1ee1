public import Raft
public import RaftApplication

extension TestCluster where Machine: Application, Machine.Output == CodedOutput<Machine.PlainOutput> {
    /// Applies a command through the leader, and returns what `apply` has returned for it.
    @discardableResult
    public func propose(_ command: Machine.Command, as caller: String? = nil) throws -> Machine.PlainOutput {
        (try propose(command, as: caller) as Machine.Output).value
    }

    /// Runs with random faults, and returns the acknowledged commands with what `apply` has returned for them.
    @discardableResult
    public func runWithFaults(
        for duration: Duration, command: (_ random: inout RandomSource) -> Machine.Command? = { _ in nil }
    ) throws -> [(command: Machine.Command, output: Machine.PlainOutput)] {
        let coded: [(command: Machine.Command, output: Machine.Output)] = try runWithFaults(
            for: duration, command: command)
        return coded.map { ($0.command, $0.output.value) }
    }
}
