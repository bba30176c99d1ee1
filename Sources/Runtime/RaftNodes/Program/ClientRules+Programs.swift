extension ClientRules where Machine: NodeProgram {
    /// The rules that a program sets in ``NodeProgram/configure(options:node:)`` for node 1. Give them to a `TestCluster`.
    public init(of program: Machine.Type) {
        var options = NodeOptions<Machine>()
        var node = Configuration(id: 1)
        program.configure(options: &options, node: &node)
        self = options.clients
    }
}
