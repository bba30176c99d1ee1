/// Lists and shows the actors of a service, for an administrator or a host.
package final class ActorInspector<Service: ActorService>: Sendable {
    package typealias Connect = @Sendable () throws(RaftError) -> CallRouter

    private let groups: [String]
    private let connect: Connect
    private let state = Locked<(router: CallRouter?, isClosed: Bool)>((nil, false))

    /// - Parameter connect: called with the first call, so that a client that lists nothing reads no administrator's key.
    package init(connect: @escaping Connect) throws(RaftError) {
        (groups, self.connect) = (try GroupLayout(of: Service.self).names, connect)
    }

    init(_ layout: GroupLayout, connect: @escaping Connect) { (groups, self.connect) = (layout.names, connect) }

    package func close() async { await state.withLock { exchange(&$0, with: (nil, true)) }.router?.close() }

    package func group(of kind: String, _ id: String) -> String { groups[Service.groupIndex(of: kind, id)] }

    package func report(of kind: String, _ id: String, timeout: Duration? = nil) async throws(RaftClientError)
        -> ActorReport
    { try await ask(.show(kind: kind, id: id), of: group(of: kind, id), timeout) }

    /// The number of actors, by kind.
    package func counts(timeout: Duration? = nil) async throws(RaftClientError) -> [String: Int] {
        try await askAll(.list(kind: nil, after: nil, limit: 0), timeout).counts
    }

    /// Has fewer than `limit` ids only if there are no more.
    ///
    /// - Parameter timeout: for each round of calls to all groups.
    package func page(of kind: String, after: String?, limit: Int, timeout: Duration? = nil)
        async throws(RaftClientError) -> ActorPage
    {
        guard limit > 0 else {
            throw RaftClientError(.refused, "cannot list \(limit) actors of kind \(kind); the limit must be 1 or more")
        }
        var page = ActorPage()
        repeat {
            let missing = limit - page.ids.count
            let share = ActorPage.share(of: missing, among: groups.count)
            let next = try await askAll(.list(kind: kind, after: page.ids.last ?? after, limit: share), timeout)
            page.ids += next.ids.prefix(missing)
            (page.hasMore, page.counts) = (next.hasMore || next.ids.count > missing, next.counts)
        } while page.hasMore && page.ids.count < limit
        return page
    }

    /// Passes all actors of a kind to `take`, until that returns false. It reads one group at a time, so that the hosts keep
    /// only one view for it.
    package func export(_ kind: String, to take: (ExportPage) throws -> Bool) async throws {
        var request = ExportRequest(kind: kind, export: .random(in: .min ... .max))
        for group in groups {
            repeat {
                let page: ExportPage
                do throws(RaftClientError) { page = try await ask(.export(request), of: group, nil) } catch {
                    // It is not repeated after a trap, because each further state that traps would end another host.
                    throw error.endingExport
                }
                guard try take(page) else { return }
                request.after = page.next
            } while request.after != nil
        }
    }

    private func askAll(_ inspection: ActorInspection, _ timeout: Duration?) async throws(RaftClientError) -> ActorPage
    {
        typealias Answer = Result<ActorPage, RaftClientError>
        let merged: Answer = await withTaskGroup(of: Answer.self) { tasks in
            for group in groups {
                tasks.addTask {
                    do throws(RaftClientError) {
                        return .success(try await self.ask(inspection, of: group, timeout))
                    } catch {
                        return .failure(error)
                    }
                }
            }
            defer { tasks.cancelAll() }
            var pages: [ActorPage] = []
            for await answer in tasks {
                guard case .success(let page) = answer else { return answer }
                pages.append(page)
            }
            return .success(ActorPage(merging: pages))
        }
        return try merged.get()
    }

    private func ask<Answer: Decodable>(_ inspection: ActorInspection, of group: String, _ timeout: Duration?)
        async throws(RaftClientError) -> Answer
    {
        do {
            let bytes = try await router().router(of: group).call(
                ClientMethods.inspectActors, try CodedValue.message(inspection), isRead: true, timeout
            ) { $0 }
            return try CodedValue.message(Answer.self, from: bytes, isStrict: false)
        } catch {
            let failure = error as? RaftClientError ?? RaftClientError(.refused, CodedValue.reason(error))
            guard failure.code == .notAuthorized else { throw failure.about("cannot \(inspection.action) in \(group)") }
            throw failure.about("only a certificate of role admin may \(inspection.action)")
        }
    }

    private func router() throws(RaftClientError) -> CallRouter {
        try state.withLock { state throws(RaftClientError) in
            guard !state.isClosed else { throw RaftClientError(.unavailable, "the client is closed") }
            if let router = state.router { return router }
            do throws(RaftError) {
                let router = try connect()
                state.router = router
                return router
            } catch {
                throw RaftClientError(.notAuthorized, error.message)
            }
        }
    }
}

extension CallRouter {
    /// For an ``ActorInspector``.
    package convenience init(inspecting endpoints: [String], tls: TLSContext, timeout: Duration) {
        var options = RaftClientOptions()
        options.timeout = timeout
        // A large state takes its time, and each attempt is audited.
        options.readAttemptTimeout = max(options.readAttemptTimeout, timeout / 2)
        options.keepsAttemptsOpen = true
        self.init(endpoints: endpoints, tls: tls, options: options)
    }
}

extension RaftClientError {
    /// The error that ends an incomplete export. It is never `refused`, because that exit code means that every actor has its
    /// line.
    var endingExport: RaftClientError {
        let advice = reason == .held ? " (run it again to get all states that are not held)" : ""
        return RaftClientError(
            code == .refused ? .unavailable : code, "the export is incomplete\(advice): \(message)", reason: reason)
    }

    /// The same error, with what it is about in front.
    package func about(_ subject: String) -> RaftClientError {
        RaftClientError(code, "\(subject): \(message)", reason: reason)
    }
}
