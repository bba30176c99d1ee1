public import Raft

/// One version of your program, for a ``TestCluster`` that runs two.
public struct TestRelease<Machine: StateMachine> {
    let version: UInt32
    let machine: () -> sending Machine

    /// - Parameters:
    ///   - version: its `Configuration.applicationVersion`.
    ///   - machine: returns the state before the first command.
    public init(version: UInt32, machine: @escaping () -> sending Machine) {
        self.version = version
        self.machine = machine
    }

    func outline(_ build: String) -> ReleaseOutline {
        Machine.engineType.outline(of: machine(), version: version, build: build)
    }
}

extension NodeEngine {
    fileprivate static func outline(of machine: sending Served, version: UInt32, build: String) -> ReleaseOutline {
        outline(initial: replicating(machine), version: version, build: build, start: ReleaseOutline.Start())
    }
}
