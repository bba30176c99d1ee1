/// The ids of one or more hosts on the command line, such as `1,4`.
struct HostsArgument {
    let ids: [NodeID]

    /// - Throws: a description of what is wrong with `text`.
    init(parsing text: String) throws(ArgumentProblem) {
        var ids: [NodeID] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let id = try NodeArgument(parsing: String(part.filter { $0 != " " })).id
            guard !ids.contains(id) else { throw ArgumentProblem("\"\(text)\" names host \(id) twice") }
            ids.append(id)
        }
        self.ids = ids
    }
}
