internal import RaftCommandLine
internal import RaftProcess
internal import RaftStorage

/// What a program's node runs with: the program's defaults, and over them the variables and flags.
struct NodePlan<Machine: StateMachine>: Sendable {
    private(set) var serve: ServePlan
    let clients: ClientRules<Machine>
    let gauges: NodeOptions<Machine>.Gauges?

    var isWitness: Bool { serve.process.node.environment.isWitness }

    init(_ values: SettingValues, defaults: (inout NodeOptions<Machine>, inout Configuration) -> Void) throws(Failure) {
        var options = NodeOptions<Machine>()
        serve = try ServePlan(.program, values) { plan in
            defaults(&options, &plan.process.node)
            plan.process.options = options.process
        }
        clients = options.clients
        gauges = options.gauges
        // The program's defaults are the same on all members, but a witness has nothing to back up.
        if isWitness { serve.process.backup = nil }
        serve.process.resolvePaths()
    }
}
