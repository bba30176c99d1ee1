/// The text that `raft dev` prints when the cluster is ready: the nodes, and commands to try.
struct DevReport {
    let layout: DevLayout
    /// Those of node 1, 2, ….
    let roles: [String]
    let processes: [Int: Int32]
    /// Whether a node that has ended is restarted.
    let restarts: Bool
    /// The path with which `raft` was called, so that the printed commands can be pasted.
    var program = DevLayout.shown(ProcessArguments.all.first ?? "raft")
    var color = Console.usesColor

    var text: String {
        let file = DevLayout.shown(layout.contextFile)
        let context = file == "raft-dev/context.json" ? "" : " --context \(ShellWord.quoted(file))"
        let program = ShellWord.quoted(program)
        let leader = roles.firstIndex(of: "leader").flatMap { processes[$0 + 1] }
        let kill =
            leader.map { "  kill -9 \($0)    # the leader; \(consequence)\n" } ?? ""
        return """
            \(layout.table(processes: processes, roles: roles).text(color: color))
            Try, in another terminal in the same directory:
              \(program) put a 1\(context) && \(program) get a\(context)
              \(program) status\(context)
            \(kill)
            Ctrl-C stops the nodes; the same command starts them again with their data.

            """
    }

    /// Describes what happens when the leader is killed.
    private var consequence: String {
        switch (layout.addresses.count > 2, restarts) {
        case (true, true): "a new one takes over, and this one comes back"
        case (true, false): "a new one takes over, and this one stays down (--no-restart)"
        case (false, true): "nothing is served until it comes back"
        case (false, false): "nothing is served any more (--no-restart)"
        }
    }
}
