package import RaftCommandLine
internal import RaftProtocol
internal import RaftRouting

/// Looks for the first difference between the members of a program's `dev` command.
///
/// It compares their ``DevRecord``s. Those leave out calls under load and states that are not `Codable`, so it also asks
/// whether a member is closed or writes are stopped.
private struct DevWatch {
    private static let pause = Duration.milliseconds(100)
    private static let pausesPerQuestion = 10
    /// After a start a member may be closed until it is repaired, and a corrected build ends a stop by itself.
    private static let toleratedAnswerCount = 10

    let endpoints: [String]
    let emptied: DevCallFile

    /// Returns the report of a difference.
    func run(_ client: AdminClient) async throws -> String? {
        try await withThrowingTaskGroup(of: String.self) { tasks in
            defer { tasks.cancelAll() }
            tasks.addTask { try await compareRecords() }
            tasks.addTask { try await askMembers(client) }
            return try await tasks.next()
        }
    }

    private func compareRecords() async throws -> String {
        var file = emptied
        var comparison = DevComparison()
        while true {
            try await Task.sleep(for: Self.pause)
            for record in try file.newRecords() {
                if let report = comparison.add(record) { return report }
            }
        }
    }

    private func askMembers(_ client: AdminClient) async throws -> String {
        var answerCount = 0
        while true {
            try await Task.sleep(for: Self.pause * Self.pausesPerQuestion)
            let findings = await findings(client)
            answerCount = findings.isEmpty ? 0 : answerCount + 1
            // The longest text names the field, if any does.
            guard answerCount >= Self.toleratedAnswerCount, let text = findings.max(by: { $0.count < $1.count }) else {
                continue
            }
            return "THE MEMBERS DIFFER: \(MemberText.escaped(text))"
        }
    }

    private func findings(_ client: AdminClient) async -> [String] {
        var findings: [String] = []
        for endpoint in endpoints {
            guard let answer = try? await client.held(HeldRequest(), at: endpoint) else { continue }
            for item in answer.items {
                let place = item.group.isEmpty ? "" : "in group \(item.group), "
                if item.kind == HeldResponse.Item.stopKind { findings.append(place + item.text) }
                if item.kind == HeldResponse.Item.closedKind {
                    findings.append("\(place)member \(answer.node) serves nothing: \(item.text)")
                }
            }
        }
        return findings
    }
}

extension ProgramCluster {
    private var callFile: String { layout.directory + "/calls" }

    /// The variables with which the members record their calls.
    package var recordingVariables: [String: String] { usualVariables.merging([DevRecorder.variable: callFile]) { $1 } }

    /// The watch of a cluster that has the ``recordingVariables``.
    package func prepareComparison() throws -> @Sendable () async -> String? {
        let watch = DevWatch(endpoints: layout.addresses, emptied: try DevCallFile(callFile))
        return {
            do {
                return try await withAdministrator { try await watch.run($0) }
            } catch {
                if !Task.isCancelled { Console.error("the members are no longer compared: \(error)", prefix: "") }
                return nil
            }
        }
    }
}
