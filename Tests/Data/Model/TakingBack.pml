// Joint changes of the voters, taking them back, and who may campaign meanwhile.

#define HAS_COMMITTED_IN_TERM(l) (node[l].commitIndex > 0)
#define IS_SETTLED(l) (node[l].commitIndex >= node[l].changeIndex)
#define VOTES_IN(entry, n) HAS(OLD(entry) | NEW(entry), n)

#ifdef TAKES_BACK_AT_ONCE
#define MAY_TAKE_BACK(l) (NEW(CURRENT(l)) != 0)
#else
#define MAY_TAKE_BACK(l) (NEW(CURRENT(l)) != 0 && HAS_COMMITTED_IN_TERM(l))
#endif

// The voters that a change starts from: `old` of [old], and `new` of [old, new].
#define NEWEST_VOTERS(l) (NEW(CURRENT(l)) != 0 -> NEW(CURRENT(l)) : OLD(CURRENT(l)))
#define MAY_CHANGE_TO(l, set) ((set) != 0 && (set) != OLD(CURRENT(l)) && (set) != NEW(CURRENT(l)))

inline changeVoters(l, set) {
    reachedIf(NEW(CURRENT(l)) != 0, redirected);
#ifdef SWAPS_IN_ONE_STEP
    next = WITH_VOTERS(CURRENT(l), set, 0)
#else
    next = WITH_VOTERS(CURRENT(l), NEWEST_VOTERS(l), set)
#endif
}

inline finishChange(l) {
    next = WITH_VOTERS(CURRENT(l), NEW(CURRENT(l)), 0)
}

inline takeBack(l) {
    printf("node %d takes the change back\n", l);
    reachedIf(!IS_SETTLED(l), takenBackBeforeCommit);
    reachedIf(!IS_SETTLED(l) && NEW(node[l].log[node[l].changeIndex - 1]) != 0, redirectionTakenBack);
    next = WITH_VOTERS(CURRENT(l), OLD(CURRENT(l)), 0)
}

// Sets `found` if node n may campaign when it knows that its entries through `known` are committed.
inline findMayCampaign(n, known) {
    found = false;
    j = node[n].lastIndex;
#ifdef OLD_CAMPAIGN_RULE
    // Only the current configuration and the one before it.
    do
    :: j > known && CONFIGURATION(node[n].log[j]) == CONFIGURATION(CURRENT(n)) -> j--
    :: else -> break
    od;
    found = VOTES_IN(CURRENT(n), n) || VOTES_IN(node[n].log[j], n);
#else
    do
    :: j > 0 && j >= known -> found = found || VOTES_IN(node[n].log[j], n); j--
    :: else -> break
    od;
#endif
    found = found && HAS(WITH_DATA, n) && MAY_VOTE(n)
}
