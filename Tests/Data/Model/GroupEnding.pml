// Deletion and recovery: `EndingRules`, `RecoveryRules` and `ReplicaManager`.

#define SUPERSEDED 1
#define PROBABLY_DELETED 2
#define SURELY_DELETED 3

// `EndingRules.ending(of:deleting:isLikely:)`
#ifdef TOMBSTONE_BY_NAME
#define DELETING(own, h, g, isLikely) SURELY_DELETED
#else
#define DELETING(own, h, g, isLikely) \
    (own.knowledge == REPLICA && STATED(own, h) != 0 && g != 0 \
     -> (own.generation == g -> SURELY_DELETED : (own.generation == PARENT(g) -> PROBABLY_DELETED : 0)) \
     : (isLikely -> (own.hasEnded -> SURELY_DELETED : PROBABLY_DELETED) : 0))
#endif

// `GroupReport.supersedes`. Without moves, an ancestor's replica is always a removed member too.
#define SUPERSEDES(g, h, old) (g >= 64 && old != 0 && old < 64 && HAS(BOUND(g, old >> 3), h))

// `EndingRules.ending(of:in:)`: sets `strongest`, and `source` to the host that gave the evidence.
#define findEnding(own, at) \
    strongest = 0; \
    EACH(j) { \
        if \
        :: ANSWER(j).knowledge == REPLICA && SUPERSEDES(STATED(ANSWER(j), j), at, STATED(own, at)) -> \
            verdict = SUPERSEDED \
        :: ANSWER(j).knowledge == DELETED -> \
            verdict = DELETING(own, at, ANSWER(j).generation, HAS(VOTERS(own.generation), j)) \
        :: else -> verdict = 0 \
        fi; \
        if \
        :: verdict > strongest -> strongest = verdict; source = j \
        :: else \
        fi \
    }

// Sets `living` and `tombstones` to the hosts that have answered with one.
inline findLiving() {
    living = 0; tombstones = 0;
    EACH(i) {
        if
        :: ANSWER(i).knowledge == REPLICA && (STATED(ANSWER(i), i) != 0 || ANSWER(i).last > 0) ->
            findEnding(ANSWER(i), i);
            living = living | (strongest == 0 -> SET(i) : 0)
        :: ANSWER(i).knowledge == DELETED -> tombstones = tombstones | SET(i)
        :: else
        fi
    }
}
#define IS_DELETED (tombstones != 0 && living == 0)

#ifdef ERASES_INSTEAD_OF_SETTING_ASIDE
#define ERASES(how) true
#else
#define ERASES(how) (how == SURELY_DELETED && STATED(host[h], h) != 0)
#endif

// `ReplicaManager.end`: replaces what host h has by a tombstone.
inline leaveTombstone(how, lineage) {
    chosen = (how == SUPERSEDED || (how == SURELY_DELETED && lineage == 0) -> STATED(host[h], h) : lineage);
    if
    :: host[h].last > 0 && ERASES(how) ->
        printf("host %d erases generation %o\n", h, host[h].generation);
        require(ErasedOnlyIfDeleted, WAS_DELETED(host[h].generation));
        reachedIf(true, erased)
    :: host[h].last > 0 && !ERASES(how) ->
        printf("host %d sets generation %o aside\n", h, host[h].generation);
        reachedIf(how == SUPERSEDED, setAside);
        reachedIf(how == PROBABLY_DELETED, setAsideByTombstone)
    :: else
    fi;
    printf("host %d keeps a tombstone of generation %o\n", h, chosen);
    clear(host[h]);
    heardBy[h] = 0;
    host[h].knowledge = (how == SUPERSEDED -> LEFT : DELETED);
    host[h].generation = chosen
}

// `GroupOperations.delete`. Unless it is forced, host h has answered as the leader.
inline decideDeletion(isForced) {
    findLiving();
    hosts = (living != 0 -> living : (tombstones != 0 -> tombstones : CALL.heard));
    chosen = 0; isRefused = true;
    EACH(i) { isRefused = isRefused && ANSWER(i).knowledge == UNKNOWN && ANSWER(i).accepted == 0 };
    EACH(i) {
        verdict = (ANSWER(i).accepted != 0 -> ANSWER(i).accepted % 64 : STATED(ANSWER(i), i));
        // `EndingRules.ambiguity`, then `lineageToDelete`.
        isRefused = isRefused || (HAS(living, i) && chosen != 0 && verdict != 0 && verdict != chosen);
        chosen = (HAS(hosts, i) && (chosen == 0 || (chosen < 64 && verdict >= 64)) -> verdict : chosen)
    };
    if
    :: !isRefused && (isForced || IS_DELETED) ->
        printf("caller %d deletes generation %o without a leader\n", c, chosen);
        // Passing a tombstone on is no new deletion.
        if
        :: !IS_DELETED && chosen != 0 -> NOTE_DELETION(chosen)
        :: else
        fi;
        CALL.subject = chosen;
        enter(burying)
    :: !isRefused && !isForced && HAS(living, h) && !ANSWER(h).isStopped ->
        printf("caller %d asks host %d to end generation %o\n", c, h, chosen);
        CALL.subject = chosen; CALL.targets = SET(h);
        enter(ending)
    :: else -> endCall()
    fi
}

// The request names no generation. It ends the one that host h leads by now, and the caller buries the one that it saw.
inline commitEnd() {
    printf("host %d commits the end of generation %o\n", h, host[h].generation);
    reachedIf(host[h].generation != CALL.subject, endedAnotherGeneration);
    NOTE_DELETION(host[h].generation);
    NOTE_DELETION(CALL.subject);
    host[h].hasEnded = true;
    CALL.targets = 0; CALL.phase = burying
}

inline bury() {
    verdict = DELETING(host[h], h, CALL.subject, true);
    if
    :: verdict != 0 -> leaveTombstone(verdict, CALL.subject)
    :: else -> reachedIf(host[h].last > 0, keptDespiteTombstone)
    fi
}

// `RecoveryRules` and `RecoveryPlan`, at host h. Requests wait while the replica is replaced, so that is one step.
inline decideRecovery() {
    findEnding(host[h], h);
    isRefused = strongest != 0 || host[h].hasEnded || VOTERS(host[h].generation) == SET(h);
    chosen = STATED(host[h], h);
    hosts = (host[h].isStopped -> 0 : SET(h));
    EACH(i) {
        verdict = STATED(ANSWER(i), i);
        if
        :: i != h && ANSWER(i).knowledge == REPLICA && !ANSWER(i).isStopped && (chosen == 0 || verdict == chosen) ->
            hosts = hosts | (verdict < 64 -> SET(i) & BOUND(host[h].generation, verdict >> 3) : 0);
            isRefused = isRefused || ANSWER(i).last > host[h].last || (ANSWER(i).last == host[h].last && i < h)
#ifdef RECOVERY_IGNORES_STOPPED
#else
        :: i != h && ANSWER(i).isStopped && (chosen == 0 || verdict == 0 || verdict == chosen) ->
            reachedIf(!isRefused && ANSWER(i).last > host[h].last, refusedForStopped);
            isRefused = isRefused || ANSWER(i).last > host[h].last
#endif
        :: else
        fi
    };
    if
    :: isRefused || IS_MAJORITY(hosts, VOTERS(host[h].generation))
    :: else ->
        printf("host %d recovers generation %o through entry %d\n", h, host[h].generation, host[h].last);
        chosen = host[h].generation;
        EACH(i) {
            require(RecoveryTakesLongest, ANSWER(i).generation != chosen || ANSWER(i).last <= host[h].last);
            require(RecoveredOnce, !(PARENT(host[i].generation) == chosen && HAS(heardBy[i], h) && HAS(CALL.heard, i)));
            reachedIf(host[i].generation == chosen && host[i].last > host[h].last, recoveredFromStale)
        };
        heardBy[h] = CALL.heard;
        clear(host[h]);
        host[h].knowledge = REPLICA;
        host[h].generation = RECOVERED(chosen, h);
        // The new log begins after a gap.
        host[h].last = WRITES + 1
    fi;
    endCall()
}
