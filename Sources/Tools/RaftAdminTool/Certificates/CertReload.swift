struct CertReload: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reload",
        abstract: "Make every node reload its certificates and revocation lists, and print the results.",
        discussion: """
            Nodes also reload automatically when the files change.

            Exit codes. The other nodes have reloaded their files, even if one has not:
              0 every node has reloaded its files
              1 a node could not use a file
              2 wrong usage
              4 a node did not answer
              5 it is unknown whether a node has reloaded its files
              6 not authorised
              7 success, but the result could not be written
            """)

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let answers = try await options.withAdmin { client, context in
            await client.askEach(context.endpoints) { try await client.reloadCertificates(of: $0) }
                .map { answer in Answer(endpoint: answer.endpoint, result: answer.result.map { ($0.0, $0.1) }) }
        }
        switch options.output {
        case .table: for answer in answers { try Console.out(answer.line + "\n", orExitWith: .unwritten) }
        case .json:
            try Console.out(JSON.array(answers.map(\.json)).text + "\n", orExitWith: .unwritten)
        }
        for answer in answers { if case .failure(let error) = answer.result { throw Failure(error) } }
    }

    struct Answer {
        let endpoint: String
        let result: Result<(MemberStatus.Certificates, UInt64), RaftClientError>

        var line: String {
            switch result {
            case .success((let now, let dropped)):
                "\(endpoint): \(now.identity) until \(CertInspect.time(now.notAfter)), \(now.revokedCount) revoked; closed \(dropped) connections"
                    + (now.problem.map { "; " + ByteText.shown(Array($0.utf8), keepingBackslash: true) } ?? "")
            case .failure(let error): error.message
            }
        }

        var json: JSON {
            let now = try? result.get()
            let problem: String? = if case .failure(let error) = result { error.message } else { now?.0.problem }
            return .object([
                .init("address", .string(endpoint)), .init("identity", .string(now?.0.identity)),
                .init("notAfter", .string(now.map { CertInspect.time($0.0.notAfter) })),
                .init("revoked", .number(now?.0.revokedCount)), .init("ended", .number(now?.1)),
                .init("problem", .string(problem)),
            ])
        }
    }
}
