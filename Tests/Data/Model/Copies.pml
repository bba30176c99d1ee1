// Which members count for a zone.
//
// OLD_ZONE_RULE counts the members without a recorded zone as one more zone.

#define ZONE_COUNT(nodes) \
    ((((nodes) & ZONE_A) != 0) + (((nodes) & ZONE_B) != 0) + (((nodes) & ~(ZONE_A | ZONE_B)) != 0))
#define NOT_RECORDED(entry) (((entry) & ALL_RECORDED) -> 0 : UNRECORDED)
#define RECORDED_ZONES(nodes, entry) ZONE_COUNT((nodes) & WITH_DATA & ~NOT_RECORDED(entry))

#ifdef OLD_ZONE_RULE
#define COUNTED_ZONES(nodes, entry) (RECORDED_ZONES(nodes, entry) + (((nodes) & NOT_RECORDED(entry)) != 0))
#else
#define COUNTED_ZONES(nodes, entry) RECORDED_ZONES(nodes, entry)
#endif

#define ENOUGH_ZONES(nodes, entry) (!((entry) & TWO_COPIES) || COUNTED_ZONES(nodes, entry) >= 2)

// The operator goes back to one copy. This waits for no commit, not even for the first one of the term.
inline relax(l) {
    printf("node %d appends copies 1\n", l);
    reachedIf(!IS_SETTLED(l), relaxedBeforeCommit);
    reachedIf(!IS_SETTLED(l) && NEW(CURRENT(l)) != 0, relaxedDuringJointChange);
    mayHaveOneCopy = true;
    next = CURRENT(l) & ~TWO_COPIES
}

inline recordZones(l) {
    printf("node %d appends the zones of all members\n", l);
    next = CURRENT(l) | ALL_RECORDED
}
