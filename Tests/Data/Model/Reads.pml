// With READS, one node asks for a read index at any time, and a leader answers without a round of heartbeats.
//
// The request is never consumed. Every later state checks what each leader would answer, which covers any delay and any
// repetition. An election needs no timeout in this model, so a transfer is one of its elections.

#ifdef READS
byte asker;
byte askedTerm;  // Zero until the read begins.
byte askedIncarnation;  // 1 or 2; 0 from release 0.3.0, which names none.
byte mustSee;  // The ground truth: how many entries were committed when the read began.

#ifdef LOSES_DISK
#define INCARNATION(n) (n == LOSES_DISK && isDiskLost -> 2 : 1)
#define BOUND(entry, n) (n == LOSES_DISK -> BINDING(entry) / BINDS_FIRST : 1)
#else
#define INCARNATION(n) 1
#define BOUND(entry, n) 1
#endif

#define CAN_ASK(n) (askedTerm == 0 && node[n].currentTerm > 0 && !node[n].leads)

inline ask(n, term, incarnation) {
    asker = n;
    askedTerm = term;
    askedIncarnation = incarnation;
    mustSee = committedCount;
    printf("node %d asks in term %d as incarnation %d, and must see entry %d\n", n, term, incarnation, mustSee)
}

#ifdef ASKER_OF_ANY_TERM
#define HAS_ASKED_TERM(l) true
#else
#define HAS_ASKED_TERM(l) (node[l].currentTerm == askedTerm)
#endif

#ifdef ANSWERS_BEFORE_OWN_COMMIT
#define KNOWS_COMMITS(l) true
#else
#define KNOWS_COMMITS(l) HAS_COMMITTED_IN_TERM(l)
#endif

#if defined(ANY_INCARNATION_ASKS)
#define IS_BOUND_ASKER(entry) (askedIncarnation != 0)
#elif defined(UNNAMED_INCARNATION_ASKS)
#define IS_BOUND_ASKER(entry) (askedIncarnation == 0 || askedIncarnation == BOUND(entry, asker))
#else
#define IS_BOUND_ASKER(entry) (askedIncarnation != 0 && askedIncarnation == BOUND(entry, asker))
#endif

#if defined(ANY_TWO_ARE_QUORUM)
#define IS_READ_QUORUM(pair, entry) true
#elif defined(NEW_VOTERS_CONFIRM)
#define IS_READ_QUORUM(pair, entry) (COUNT((pair) & NEW(entry)) >= MAJORITY(NEW(entry)))
#else
#define IS_READ_QUORUM(pair, entry) IS_QUORUM(pair, entry)
#endif

#ifdef REQUEST_CONFIRMS_LATER_READS
#define MUST_SEE committedCount
#else
#define MUST_SEE mustSee
#endif

#ifdef ANSWER_COMMITS_ANY_ENTRY
#define COMMITS_BY_ANSWER(index) (index <= node[asker].lastIndex)
#else
#define COMMITS_BY_ANSWER(index) (TERM(node[asker].log[index]) == askedTerm)
#endif

// Runs in every state.
inline checkRead() {
    EACH(i) {
        if
        :: askedTerm != 0 && i != asker && node[i].leads && HAS_ASKED_TERM(i) && KNOWS_COMMITS(i) &&
            IS_BOUND_ASKER(CURRENT(i)) && IS_READ_QUORUM(SET(i) | SET(asker), CURRENT(i)) ->
            require(ReadsSeeCommits, node[i].commitIndex >= MUST_SEE);
            reachedIf(node[i].commitIndex < committedCount, deposedLeaderAnswered);
            reachedIf(NEW(CURRENT(i)) != 0, answeredWhileJoint);
            reachedIf(HAS(WITNESSES, asker), witnessAsked);
            reachedIf(askedIncarnation == 2, secondIncarnationAsked)
        :: else
        fi
    };
    // An answer names a committed entry of the asked term, and the asker commits its own log through that index.
    for (i : 1 .. committedCount) {
        if
        :: TERM(committed[i]) == askedTerm && COMMITS_BY_ANSWER(i) ->
            for (j : 1 .. i) { require(CommittedEntriesStay, node[asker].log[j] == committed[j]) }
        :: else
        fi
    };
    skip
}
#endif
