// Node LOSES_DISK loses its disk once and returns as a second incarnation. It is removed, added, bound and promoted.

#ifndef LOSES_DISK
#define MAY_VOTE(n) true
#define ACCEPTS_VOTE(candidate, n) true
#define ACCEPTS_FOLLOWER(l, n) true
#else

#define BINDING(entry) ((entry) & (BINDS_FIRST | BINDS_SECOND))
#ifdef TRUNCATES_AND_VOTES
#define TRUE_BINDING BINDS_FIRST
#else
#define TRUE_BINDING (isDiskLost -> BINDS_SECOND : BINDS_FIRST)
#endif
#define ADMITS(entry, n) (n != LOSES_DISK || BINDING(entry) == 0 || BINDING(entry) == TRUE_BINDING)

// The node's own decision. An unbound node has no vote once its log began with entries from a leader.
#if defined(ANY_INCARNATION_VOTES)
#define MAY_VOTE(n) true
#elif defined(UNBOUND_NODE_VOTES)
#define MAY_VOTE(n) ADMITS(CURRENT(n), n)
#else
#define HAS_JOINED(n) (n == LOSES_DISK && isDiskLost && node[n].lastIndex > 0)
#define MAY_VOTE(n) (ADMITS(CURRENT(n), n) && !(HAS_JOINED(n) && BINDING(CURRENT(n)) == 0))
#endif

#ifdef ANY_INCARNATION_VOTES
#define ACCEPTS_VOTE(candidate, n) true
#else
#define ACCEPTS_VOTE(candidate, n) ADMITS(CURRENT(candidate), n)
#endif

#ifdef ANY_INCARNATION_ACKNOWLEDGES
#define ACCEPTS_FOLLOWER(l, n) true
#else
#define ACCEPTS_FOLLOWER(l, n) ADMITS(CURRENT(l), n)
#endif

// Leaders do not notice: what the first incarnation has acknowledged still counts.
inline loseDisk() {
    printf("node %d loses its disk\n", LOSES_DISK);
#ifdef READS
    lostTerm = node[LOSES_DISK].currentTerm;
#endif
    stepDown(LOSES_DISK);
    truncate(LOSES_DISK, 0);
#ifndef TRUNCATES_AND_VOTES
    node[LOSES_DISK].currentTerm = 0;
#endif
    isDiskLost = true
}

#define OTHERS (VOTERS & ~SET(LOSES_DISK))
#define HAS_RETURN_STEP(l) \
    (NEW(CURRENT(l)) != 0 || BINDING(CURRENT(l)) == 0 \
     || (BINDING(CURRENT(l)) == BINDS_FIRST && (isDiskLost || !(CURRENT(l) & REMOVED))) \
     || (BINDING(CURRENT(l)) == BINDS_SECOND && OLD(CURRENT(l)) == OTHERS \
         && node[l].matchIndex[LOSES_DISK] >= node[l].changeIndex))

// The next configuration on the way from the first incarnation's vote to the second one's.
inline takeReturnStep(l) {
    if
    :: NEW(CURRENT(l)) == OTHERS -> next = WITH_VOTERS(CURRENT(l), OTHERS, 0) | REMOVED
    :: NEW(CURRENT(l)) == VOTERS -> finishChange(l)
    :: else ->
        if
        :: CURRENT(l) & REMOVED ->
            printf("node %d adds node %d as a learner\n", l, LOSES_DISK);
            node[l].matchIndex[LOSES_DISK] = 0;
            next = CURRENT(l) & ~(REMOVED | BINDS_FIRST)
        :: BINDING(CURRENT(l)) == 0 ->
            printf("node %d binds the second incarnation\n", l);
            next = CURRENT(l) | BINDS_SECOND
        :: else -> changeVoters(l, OLD(CURRENT(l)) ^ SET(LOSES_DISK))
        fi
    fi
}
#endif
