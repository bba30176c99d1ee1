// Creation: `FoundingRules`, and `create`, `claim` and `spread` in GroupOperations+Create.swift.

#define FOUNDERS (c == 0 -> FIRST_FOUNDERS : SECOND_FOUNDERS)
#define HAVE_ANSWERED(set) (((set) & ~CALL.heard) == 0)

#ifdef ANY_DISK_FOUNDS
#define FITTING(g, disks) VOTERS(g)
#else
#define FITTING(g, disks) BOUND(g, disks)
#endif

// `FoundingRules.claimed`: sets `chosen`.
inline findClaimed() {
    chosen = ANSWER(3).accepted;
    EACH(i) {
        verdict = ANSWER(i).accepted % 64;
        if
        :: HAVE_ANSWERED(VOTERS(verdict)) && BOUND(verdict, CALL.disks) == 0 -> reachedIf(verdict != 0, lostClaimIgnored)
        :: else -> chosen = (ANSWER(i).accepted > chosen -> ANSWER(i).accepted : chosen)
        fi
    };
    chosen = chosen % 64
}

// `FoundingRules.absentees`: makes them the targets of the call.
inline findAbsentees(founding) {
    hosts = (founding < 64 && HAVE_ANSWERED(VOTERS(founding)) -> FITTING(founding, CALL.disks) : 0);
#ifdef SILENT_VOTERS_IGNORED
    hosts = (founding < 64 -> FITTING(founding, CALL.disks) & CALL.heard : 0);
#endif
    EACH(i) { hosts = hosts & ~(ANSWER(i).knowledge != UNKNOWN -> SET(i) : 0) };
#ifdef MEETINGS_IGNORED
#else
    EACH(i) {
        verdict = ANSWER(i).met & BOUND(ANSWER(i).generation, CALL.disks);
        reachedIf((hosts & verdict) != 0, metFounderRefused);
        hosts = hosts & ~verdict
    };
#endif
    CALL.subject = founding; CALL.targets = hosts
}

inline spread() {
    if
    :: CALL.targets != 0 -> CALL.kind = CREATE; CALL.home = 0; CALL.ballot = 0; enter(spreading)
    :: else -> endCall()
    fi
}

// `FoundingRules.decide`
inline decideCreation() {
    findLiving();
    chosen = 0; highest = CALL.ballot; hosts = 0; isRefused = IS_DELETED;
    EACH(i) {
        verdict = ANSWER(i).generation;
        isRefused = isRefused || (HAS(living, i) && ANSWER(i).hasEnded);
        chosen = (chosen == 0 && HAS(living, i) && verdict < 64 && VOTERS(verdict) == FOUNDERS -> verdict : chosen);
        hosts = hosts | (ANSWER(i).knowledge != UNKNOWN -> SET(i) : 0);
        // A founder knows the name, but not the first configuration.
        isRefused = isRefused || (HAS(FOUNDERS & hosts, i) && (ANSWER(i).knowledge != REPLICA || verdict >= 64))
    };
    if
    :: !isRefused && chosen != 0 -> findAbsentees(chosen); spread()
    :: hosts == 0 && HAVE_ANSWERED(FOUNDERS) ->
        findClaimed();
        chosen = (chosen != 0 -> chosen : FOUNDING(FOUNDERS, CALL.disks));
        // The round of the ballot.
        highest = (highest == 0 -> 1 : highest / 64 + (chosen < highest % 64));
        reachedIf(VOTERS(chosen) != FOUNDERS, refusedForClaim);
        if
        :: VOTERS(chosen) == FOUNDERS && highest <= ROUNDS ->
            printf("caller %d claims generation %o in round %d\n", c, chosen, highest);
            findAbsentees(chosen);
#ifdef NO_AGREEMENT
            spread()
#else
            CALL.ballot = 64 * highest + chosen;
            enter(promising)
#endif
        :: else -> endCall()
        fi
    :: else -> endCall()
    fi
}

// A refusal changes nothing and ends the attempt, so it needs no step.
#define GRANTS (host[h].knowledge == UNKNOWN && CALL.ballot >= host[h].promised)

inline grant() {
    printf("host %d grants phase %d to caller %d\n", h, 1 + (CALL.phase == accepting), c);
    host[h].promised = CALL.ballot;
    host[h].accepted = (CALL.phase == accepting -> CALL.ballot : host[h].accepted)
}

#ifdef FOUNDERS_ARE_QUORUM
#define HAS_QUORUM HAVE_ANSWERED(FOUNDERS)
#else
#define HAS_QUORUM (HAVE_ANSWERED(FOUNDERS) && (!HAVE_MET || IS_MAJORITY(CALL.heard, 7)))
#endif

// `FoundingRules.obstacle`
inline finishPhase() {
    findClaimed();
    isRefused = chosen != 0 && chosen != CALL.subject;
    if
    :: isRefused -> endCall()
    :: !isRefused && CALL.phase == promising -> enter(accepting)
    :: else -> reachedIf(CALL.ballot / 64 == ROUNDS, agreedInLastRound); spread()
    fi
}

// Host h serves `found`.
inline found() {
    if
    :: host[h].knowledge == UNKNOWN && HAS(FITTING(CALL.subject, secondDisks), h) ->
        printf("host %d begins generation %o, empty\n", h, CALL.subject);
        firstFounding = (firstFounding == 0 -> CALL.subject : firstFounding);
        require(FoundedOnce, CALL.subject == firstFounding || !HAVE_MET || secondDisks != 0 || RESTORE != 0);
        require(VoterNeverStartsEmpty, (voted & INCARNATION(CALL.subject, h)) == 0);
        reachedIf(CALL.subject != firstFounding, foundedTwice);
        reachedIf(CALL.subject == firstFounding && voted != 0, begunLate);
        clear(host[h]);
        host[h].knowledge = REPLICA;
        host[h].generation = CALL.subject
    :: else
    fi;
    CALL.targets = CALL.targets & ~SET(h);
    spread()
}
