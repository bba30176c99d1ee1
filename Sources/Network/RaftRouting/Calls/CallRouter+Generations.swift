internal import Raft
internal import RaftTransport

// An administrator is connected to every generation among its endpoints, so that it can ask each node by name. A call that
// names no node goes to one generation only.

extension CallRouter {
    /// Why the node at this endpoint is superseded, or is a drill beside production; nil if it is not, or was never reached.
    package func generationRefusal(at endpoint: String) -> String? {
        generations?.administrators.refusal(at: endpoint)
    }

    /// The connected endpoints that may be of a generation that is unrelated to this one's.
    package func rivals(of endpoint: String) -> [String] { generations?.administrators.rivals(of: endpoint) ?? [] }

    /// - Throws: ``RaftClientError/Code/refused`` if two unrelated generations have a leader.
    func checkRivals(of endpoint: String, within timeout: Duration) async throws(RaftClientError) {
        let endpoints = [endpoint] + rivals(of: endpoint)
        guard let generations, endpoints.count > 1,
            !generations.confirmed.withLock({ $0.isSuperset(of: endpoints) })
        else { return }
        let answers = await withTaskGroup(of: GenerationChoice.Answer?.self) { group in
            for endpoint in endpoints {
                group.addTask {
                    let status = try? await AdminClient(self).status(of: endpoint, timeout: timeout)
                    return status.map { GenerationChoice.Answer(endpoint: endpoint, $0, refusal: nil) }
                }
            }
            var answers: [GenerationChoice.Answer] = []
            for await case let answer? in group { answers.append(answer) }
            return answers.sorted { $0.endpoint < $1.endpoint }
        }
        if let conflict = GenerationChoice(answers).conflict { throw RaftClientError(.refused, conflict) }
        if Set(answers.compactMap(\.generation)).count == 1 {
            generations.confirmed.withLock { $0.formUnion(endpoints) }
        }
    }
}
