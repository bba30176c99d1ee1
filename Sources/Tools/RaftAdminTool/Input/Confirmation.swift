/// The question before a command that gives up acknowledged data.
enum Confirmation {
    static func ask(for cluster: String) throws(Failure) {
        Console.error("type the cluster's name to continue: ", prefix: "", ending: "")
        guard readLine() == cluster else {
            throw Failure(.refused, "that is not \"\(cluster)\"; nothing was changed")
        }
    }
}
