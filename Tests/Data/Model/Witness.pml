// When a witness counts for a commit, and which entries it is told of.
//
// OLD_WITNESS_RULE commits by the plain quorum. It holds the witness back only while the voters with data that keep up
// are a quorum; a voter that is probed or behind does not keep up.

#define IS_PROBED(l, n) (n != l && node[l].matchIndex[n] == 0)
#define IS_BEHIND(l, n) (node[l].matchIndex[n] > 0 && node[l].matchIndex[n] + 1 < node[l].lastIndex)

#if defined(OLD_WITNESS_RULE)
#define IS_ABSENT(l, n) (HAS(silent[l], n) || IS_PROBED(l, n) || IS_BEHIND(l, n))
#elif defined(PROBED_IS_ABSENT)
#define IS_ABSENT(l, n) (HAS(silent[l], n) || IS_PROBED(l, n))
#elif defined(BEHIND_IS_ABSENT)
#define IS_ABSENT(l, n) (HAS(silent[l], n) || IS_BEHIND(l, n))
#else
#define IS_ABSENT(l, n) HAS(silent[l], n)
#endif

hidden byte present;

// A witness stands in for a returning voter at most until that holds all that leader l has committed. It may stop at any
// earlier step, because the model has neither time nor bytes to tell when the voter is near the end.
inline endStandIns(l) {
#ifndef STANDS_IN_FOR_EVER
    EACH(k) { returning[l] = returning[l] & ~(node[l].matchIndex[k] >= node[l].commitIndex -> SET(k) : 0) };
#endif
    skip
}

// Sets `present` to the nodes with data that leader l waits for.
inline findPresent(l) {
    present = WITH_DATA & ~returning[l];
    EACH(k) { present = present & ~(IS_ABSENT(l, k) -> SET(k) : 0) }
}

// At least one voter with data, and a majority of the set unless fewer are present.
#define ENOUGH_DATA_IN(nodes, set) \
    (((nodes) & (set) & WITH_DATA) != 0 \
     && COUNT((nodes) & (set) & WITH_DATA) >= MIN(MAJORITY(set), COUNT((set) & present)))
#define ENOUGH_DATA(nodes, entry) \
    (ENOUGH_DATA_IN(nodes, OLD(entry)) && (NEW(entry) == 0 || ENOUGH_DATA_IN(nodes, NEW(entry))))

// `nodes` have acknowledged an entry, and `entry` holds the leader's configuration.
#if defined(OLD_WITNESS_RULE)
#define MAY_COMMIT(nodes, entry) (IS_QUORUM(nodes, entry) && ENOUGH_ZONES(nodes, entry))
#define MAY_TELL_WITNESS(nodes, entry) (!IS_QUORUM(present, entry) || (present & OLD(entry) & ~(nodes)) == 0)
#else
#define MAY_COMMIT(nodes, entry) (IS_QUORUM(nodes, entry) && ENOUGH_DATA(nodes, entry) && ENOUGH_ZONES(nodes, entry))
#if defined(WITNESS_IGNORES_ZONES)
#define MAY_TELL_WITNESS(nodes, entry) (IS_QUORUM((nodes) | WITNESSES, entry) && ENOUGH_DATA(nodes, entry))
#elif defined(WITNESS_IGNORES_QUORUM)
#define MAY_TELL_WITNESS(nodes, entry) (ENOUGH_DATA(nodes, entry) && ENOUGH_ZONES(nodes, entry))
#else
#define MAY_TELL_WITNESS(nodes, entry) MAY_COMMIT((nodes) | WITNESSES, entry)
#endif
#endif

// Copies commit only an entry of the leader's term. The leader is assumed to know which older ones are committed.
#if defined(OLD_WITNESS_RULE) || defined(WITNESS_IGNORES_TERM)
#define MAY_END_WITNESS_LOG(l, index) true
#else
#define MAY_END_WITNESS_LOG(l, index) \
    (TERM(node[l].log[index]) == node[l].currentTerm || node[l].log[index] == committed[index])
#endif
