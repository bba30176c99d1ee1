// What must hold. Each property is computed from the real logs, the true zones and the true outages.

mtype = {
    OneLeaderPerTerm, CommittedEntriesStay, WritesOnEnoughDisks, WritesInTwoZones, VotersKeepPlaces,
    ElectableWithAllUp, ElectableAfterFailure, ElectableAfterZoneLoss, ElectableWithAllWrites, WitnessKnowsOnlyCommits,
    ReadsSeeCommits
};
mtype violated;

// The search of a broken variant checks one property only, so that another one cannot end it first.
#ifdef ONLY
#define IS_CHECKED(property) (property == ONLY)
#else
#define IS_CHECKED(property) true
#endif

// The first violation ends the run: see the process `observer`.
inline require(property, holds) {
    violated = (violated == 0 && IS_CHECKED(property) && !(holds) -> property : violated)
}

// Sets `disks` to the nodes that really have the data of leader l's entry at `index` on disk.
inline findDisks(l, index) {
    disks = 0;
    EACH(k) { disks = disks | (DURABLE(k) >= index && node[k].log[index] == node[l].log[index] -> SET(k) : 0) };
    disks = disks & WITH_DATA
}

hidden byte excused;

// Sets `excused` to the nodes that are silent, or have returned and really lack an entry that is committed. One that
// has gone on to a later term may have got that entry since, but answers l no more.
inline findExcused(l) {
    findDisks(l, committedCount);
    excused = EVERYBODY & ~disks;
    EACH(k) { excused = excused | (node[k].currentTerm > node[l].currentTerm -> SET(k) : 0) };
    excused = silent[l] | (returning[l] & excused)
}

// A majority of the voters has the data, or else as many as have data and are not excused.
#define IS_ON_DISKS_OF(l, set) \
    (COUNT(disks & set) >= MAJORITY(set) || (disks != 0 && COUNT(disks & set) >= COUNT(set & WITH_DATA & ~excused)))

// Leader l has committed its entries through `index`.
inline checkCommit(l, index) {
    for (j : 1 .. index) {
        require(CommittedEntriesStay, j > committedCount || committed[j] == node[l].log[j]);
        committed[j] = node[l].log[j]
    };
    if
    :: index > committedCount ->
        findExcused(l);
        committedCount = index;
        findDisks(l, index);
#ifdef LOSES_DISK
        reachedIf((CURRENT(l) & BINDS_SECOND) && !IS_QUORUM(disks & OTHERS, CURRENT(l)), secondIncarnationCounted);
        // The first incarnation's acknowledgement was true when it was sent.
        disks = disks | ((CURRENT(l) & BINDS_FIRST) && node[l].matchIndex[LOSES_DISK] >= index -> SET(LOSES_DISK) : 0);
#else
        require(WritesOnEnoughDisks, IS_ON_DISKS_OF(l, OLD(CURRENT(l))) && IS_ON_DISKS_OF(l, NEW(CURRENT(l))));
#endif
#ifdef STANDBYS
        require(VotersKeepPlaces, KEEPS_PLACES(OLD(CURRENT(l))));
        reachedIf(OLD(CURRENT(l)) != VOTERS, standbyVotes);
        reachedIf(OLD(CURRENT(l)) & ~VOTERS & ~disks, swappedWithoutStandby);
#endif
        require(WritesInTwoZones, COPIES == 1 || mayHaveOneCopy || ZONE_COUNT(disks) >= 2);
        reachedIf(node[l].currentTerm == TERMS, committedInLastTerm);
        reachedIf(!IS_QUORUM(disks, CURRENT(l)) && WITNESSES != 0, witnessCounted);
        reachedIf(!IS_QUORUM(disks, CURRENT(l)) && silent[l] == 0 && returning[l] != 0, stoodInAfterReturn);
        reachedIf(COPIES == 2 && !mayHaveOneCopy && ZONE_COUNT(disks & VOTERS) < 2, learnerCounted);
        reachedIf(mayHaveOneCopy && ZONE_COUNT(disks) < 2, committedInOneZone);
    :: else
    fi
}

// The witness has stored leader l's entry at `index`. One of an earlier term is committed only through a later one, which
// may come in another message.
inline noteWitnessed(l, index) {
    isCommitUnderWay = false;
    for (j : index .. node[l].lastIndex) {
        findDisks(l, j);
        isCommitUnderWay = isCommitUnderWay ||
            (index > committedCount && TERM(node[l].log[index]) < node[l].currentTerm &&
             TERM(node[l].log[j]) == node[l].currentTerm && IS_QUORUM(disks | WITNESSES, CURRENT(l)))
    };
    skip
}

hidden byte supporters[NODES];

// Sets `found` if the nodes outside `down` can elect one of them.
inline findElectable(down) {
    found = false;
    EACH(j) { found = found || (HAS(campaigners & ~(down), j) && IS_QUORUM(supporters[j] & ~(down), CURRENT(j))) }
}

#define LEAVES_MAJORITY(down) (COUNT(VOTERS & ~(down)) >= MAJORITY(VOTERS))

// Runs in every state.
inline checkElections() {
    campaigners = 0;
    holders = 0;
    EACH(i) { holders = holders | (node[i].currentTerm < highestTerm -> SET(i) : 0) };
    EACH(i) {
        findWilling(i);
        supporters[i] = willing;

        // The highest term has a leader. Nobody else can win it with the nodes that have not seen it, even after a
        // restart, when it knows of no commit.
        if
        :: HAS(holders, i) && node[i].lastIndex > 0 && IS_QUORUM(willing & holders, CURRENT(i)) ->
            findMayCampaign(i, 0);
            if
            :: found -> printf("node %d can win term %d, too\n", i, highestTerm)
            :: else
            fi;
            require(OneLeaderPerTerm, !found)
        :: else
        fi;

        // The more a node knows to be committed, the less it campaigns. Assume that it knows all. The exception is
        // the newest leader until it commits: it did campaign, and nobody can have told it more since.
        common = MIN(node[i].lastIndex, committedCount);
        do
        :: node[i].log[common] != committed[common] -> common--
        :: else -> break
        od;
        common = (i == newestLeader && TERM(committed[committedCount]) < highestTerm -> 0 : common);
        findMayCampaign(i, common);
        campaigners = campaigners | (found -> SET(i) : 0)
    };
    findElectable(0);
    require(ElectableWithAllUp, found);

#if WITNESSES != 0
    EACH(i) {
        require(WitnessKnowsOnlyCommits,
            !HAS(WITNESSES, i) || isCommitUnderWay || CURRENT(i) == committed[node[i].lastIndex])
    };
#endif
#if WITNESSES != 0 && !defined(VOTER_SETS) && !defined(LOSES_DISK)
    // Any majority elects a leader if one of its voters has the data of every commit, whatever outages there were.
    disks = 0;
    EACH(i) { disks = disks | (node[i].log[committedCount] == committed[committedCount] -> SET(i) : 0) };
    for (failed : 1 .. VOTERS) {
        if
        :: COUNT(VOTERS & ~failed) == MAJORITY(VOTERS) && (disks & VOTERS & WITH_DATA & ~failed) != 0 ->
            findElectable(failed);
            require(ElectableWithAllWrites, found || isCommitUnderWay)
        :: else
        fi
    };

    // Any minority may fail. A voter that has not caught up after an outage counts as one of the failures.
    for (failed : 1 .. VOTERS) {
        if
        :: COUNT(failed) == (COUNT(VOTERS) - 1) / 2 && (recovering & ~failed) == 0 ->
            findElectable(failed);
            require(ElectableAfterFailure, found)
        :: else
        fi
    };
#endif
#if COPIES == 2 && !defined(VOTER_SETS) && !defined(LOSES_DISK) && VOTERS == EVERYBODY && UNRECORDED == 0
    // With two copies a zone may fail at any time, whatever outages there were before. That needs every member to
    // be a voter: a learner may hold the only copy in its zone, and it cannot be elected.
    findElectable(ZONE_A);
    require(ElectableAfterZoneLoss, found || mayHaveOneCopy || !LEAVES_MAJORITY(ZONE_A));
    findElectable(ZONE_B);
    require(ElectableAfterZoneLoss, found || mayHaveOneCopy || !LEAVES_MAJORITY(ZONE_B));
#endif
}
