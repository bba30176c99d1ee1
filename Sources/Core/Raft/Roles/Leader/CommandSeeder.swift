/// Gives the commands of a leader their random seeds. Called on the node's loop.
package protocol CommandSeeder: Sendable {
    /// Appends the command to the payload, with a new seed in it.
    func append(_ command: ArraySlice<UInt8>, to payload: inout [UInt8], in term: Term)
}

extension Proposal {
    /// Call it just before the proposal enters the log. Only then is it known at which cluster version it does.
    mutating func seed(by seeder: any CommandSeeder, in term: Term) {
        guard kind == .command || kind == .sessionCommand else { return }
        var seeded: [UInt8] = []
        seeded.reserveCapacity(payload.count + entryCount * MemoryLayout<SecretKey>.size)
        var seededEnds = ends
        for position in 0..<entryCount {
            let entry = payload[range(at: position)]
            let headerSize = kind.headerSize(of: entry)
            seeded += entry.prefix(headerSize)
            seeder.append(entry.dropFirst(headerSize), to: &seeded, in: term)
            seededEnds?[position] = seeded.count
        }
        payload = seeded
        ends = seededEnds
    }
}
