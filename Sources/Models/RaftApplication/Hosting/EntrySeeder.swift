internal import Raft

/// Gives each entry of a leader 128 random bits, from which ``ApplicationContext/random`` and the keys of effects follow.
///
/// One secret in the state would save these bytes. But two restores of one backup would share it, and so would whoever has
/// seen a backup.
final class EntrySeeder: CommandSeeder {
    private let secretNumber: @Sendable () -> UInt64
    /// Asking the system for each entry would be slow, so each term has a source.
    private let source = Locked<(term: Term, random: RandomSource)?>(nil)

    init(secretNumber: @escaping @Sendable () -> UInt64) { self.secretNumber = secretNumber }

    func append(_ command: ArraySlice<UInt8>, to payload: inout [UInt8], in term: Term) {
        Envelope.append(command, to: &payload, seed: nextSeed(in: term))
    }

    private func nextSeed(in term: Term) -> SecretKey {
        source.withLock { source in
            var random =
                if let source, source.term == term {
                    source.random
                } else {
                    RandomSource(key: SecretKey(low: secretNumber(), high: secretNumber()))
                }
            let seed = SecretKey(low: random.next(), high: random.next())
            source = (term, random)
            return seed
        }
    }
}

/// What a hash under a seed is for. It is the first word of the hash, so one use reveals nothing about another.
///
/// `RandomSource` uses 0. Replays depend on these numbers.
enum SeedUse: UInt64 {
    case effectKey = 1
    case timerOrigin = 3
    case groupID = 4
    case actorSeed = 5
    case messageOrigin = 6
    case eventMark = 7
}

extension SecretKey {
    func number(for use: SeedUse, _ a: UInt64 = 0, _ b: UInt64 = 0) -> UInt64 { hash(use.rawValue, a, b) }

    /// Also takes the number after that of `use`.
    func key(for use: SeedUse, _ a: UInt64, _ b: UInt64, _ c: UInt64 = 0) -> SecretKey {
        SecretKey(low: hash(use.rawValue, a, b, c), high: hash(use.rawValue + 1, a, b, c))
    }
}
