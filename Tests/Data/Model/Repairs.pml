// What leaders do by themselves. With REJOINS, node LOSES_DISK sets its data aside and is taken back. With STANDBYS, every
// learner is a standby. There is no clock, so any voter may seem silent, and a standby may die at any step.

#ifdef REJOINS
// REMOVED marks the first incarnation from the joint configuration on. It is still bound then.
#define HAS_REJOIN_STEP(l) (isDiskLost && HAS_RETURN_STEP(l))

inline takeRejoinStep(l) {
#ifdef REBINDS_VOTER
    next = (CURRENT(l) & ~BINDS_FIRST) | BINDS_SECOND;
    node[l].matchIndex[LOSES_DISK] = 0
#else
    takeReturnStep(l);
    next = next | (NEW(next) == OTHERS -> REMOVED : 0)
#endif
}
#endif

#ifdef STANDBYS
#define HAS_AS_MANY(a, b, among) (COUNT((a) & (among)) == COUNT((b) & (among)))
#define SWAPPED(l, set) (OLD(CURRENT(l)) ^ (set))

#ifdef STANDBY_OF_ANY_ZONE
#define ARE_ALIKE(pair) (((pair) & WITNESSES) == 0)
#else
#define ARE_ALIKE(pair) (((pair) & WITNESSES) == 0 && ZONE_COUNT(pair) == 1)
#endif

#undef MAY_CHANGE_TO
#define MAY_CHANGE_TO(l, set) \
    (NEW(CURRENT(l)) == 0 && HAS(set, l) && COUNT(SWAPPED(l, set)) == 2 && ARE_ALIKE(SWAPPED(l, set)))

#define KEEPS_PLACES(set) \
    (HAS_AS_MANY(set, VOTERS, EVERYBODY) && HAS_AS_MANY(set, VOTERS, ZONE_A) && HAS_AS_MANY(set, VOTERS, ZONE_B))
#endif
