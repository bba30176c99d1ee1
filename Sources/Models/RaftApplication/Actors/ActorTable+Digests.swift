internal import Raft

extension ActorTable: Encodable {
    /// Writes a dictionary of the states by id. Digests and fingerprints get its hashes without it.
    @usableFromInline
    func encode(to encoder: any Encoder) throws {
        func encode<Target: ReplicatedActor>(_ type: Target.Type) throws {
            let contents = try usableContents()
            if let digest = DictionaryDigest(encoder), store.keepsTerms(at: digest.depth) {
                try naming { try Self.add(contents, of: type, to: digest, $0) }
            } else if let sample = try DictionarySample(encoder, count: contents.count) {
                if sample.needsEntries { try naming { try Self.add(contents, of: type, to: sample, $0) } }
            } else {
                var states = [ActorID: Target](minimumCapacity: contents.count)
                try forEachActor { id, _, state in states[id] = state }
                var container = encoder.singleValueContainer()
                try naming { _ in try container.encode(states) }
            }
        }
        try encode(target)
    }

    /// A saved state is hashed only once.
    private static func add<Target: ReplicatedActor>(
        _ contents: ActorStore.Contents, of _: Target.Type, to digest: DictionaryDigest, _ current: Locked<ActorID?>
    ) throws {
        var sum: UInt64 = 0
        for page in contents.saved.pages {
            try digest.spend(1)
            var terms = page.terms.withLock { $0 }
            for row in terms.indices where terms[row] == 0 {
                // Before the work, so that a large state is left to another thread.
                try digest.spend(page.stateBytes(at: row).count / 32)
                let id = page.id(at: row)
                current.withLock { $0 = id }
                let term = try digest.term(key: id, value: contents.saved.state(in: page, at: row) as Target)
                terms[row] = term
                page.terms.withLock { $0[row] = term }
            }
            sum = terms.reduce(sum, &+)
        }
        func savedTerm(of id: ActorID) -> UInt64 {
            contents.saved.find(id).map { page, row in page.terms.withLock { $0[row] } } ?? 0
        }
        try digest.spend(contents.removed.count)
        for id in contents.removed { sum &-= savedTerm(of: id) }
        for (id, cell) in contents.cells {
            current.withLock { $0 = id }
            sum &+= try digest.term(key: id, value: state(in: cell) as Target) &- savedTerm(of: id)
        }
        digest.finish(sum: sum)
    }

    /// Only the sampled states are decoded.
    private static func add<Target: ReplicatedActor>(
        _ contents: ActorStore.Contents, of _: Target.Type, to sample: DictionarySample, _ current: Locked<ActorID?>
    ) throws {
        for page in contents.saved.pages {
            for row in 0..<page.count {
                guard let place = page.withID(at: row, sample.place) else { continue }
                let id = page.id(at: row)
                guard !contents.replaces(id) else { continue }
                current.withLock { $0 = id }
                try sample.add(key: id, value: contents.saved.state(in: page, at: row) as Target, at: place)
            }
        }
        for (id, cell) in contents.cells {
            var text = id.text
            guard let place = text.withUTF8(sample.place) else { continue }
            current.withLock { $0 = id }
            try sample.add(key: id, value: state(in: cell) as Target, at: place)
        }
    }
}
