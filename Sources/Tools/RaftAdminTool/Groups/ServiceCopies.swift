/// `raft member copies --all-groups`.
struct ServiceCopies {
    let zoneCount: Int
    let isForced: Bool
    let options: ClientOptions

    func run() async throws {
        let table = try await options.withAdmin { client, context in try await GroupTable(client, context) }
        // A group may be on hosts that the context file does not list.
        var context = try options.loadContext()
        context.endpoints = table.lists.compactMap { table.endpoint(of: $0.host) }
        let client = try ClientOptions.client(context, .admin, timeout: options.timeout.duration)
        // This includes groups that already show the number, because their change may not be committed.
        let names = table.rows.map(\.replica.group).sorted()
        let errors = await EachGroup.run(names) { [zoneCount, isForced] position in
            let name = names[position]
            _ = try await AdminClient(client.router.router(of: name)).change(.durableZones(zoneCount), forced: isForced)
            return "changed"
        }
        await client.close()
        try EachGroup.check(errors, of: names.count, done: "changed", advice: "repeat the command for the others")

        let done = "\(names.count) groups need copies in \(zoneCount) zone\(zoneCount == 1 ? "" : "s")"
        if let count = table.unseenGroupCount {
            guard count == 0 else { throw Failure(.unknown, "\(done), but \(count) are on no host that answers") }
        } else if let silence = table.silence(besides: []) {
            Console.error("\(silence); a group without a replica elsewhere is not changed")
        }
        try Group.say(done, options)
    }
}
