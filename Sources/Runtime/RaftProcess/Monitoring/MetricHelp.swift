/// The HELP lines of the server's metrics.
enum MetricHelp {
    static let texts = [
        // Labels: role.
        "raft_role": "1 for the role that the node has, and 0 for the others.",
        "raft_term": "The current term.",
        "raft_leader": "The id of the leader; 0 if the node knows none.",
        "raft_last_index": "The last entry in the log.",
        "raft_durable_index": "The last entry on disk.",
        "raft_commit_index": "The last committed entry.",
        "raft_applied_index": "The last applied entry.",
        "raft_purged_index": "The last purged entry.",
        "raft_snapshot_index": "The last entry of the newest snapshot.",
        "raft_snapshot_bytes": "The size of the newest snapshot.",
        "raft_log_bytes": "The size of the log on disk.",
        "raft_log_is_full": "1 while the disk has no room for the log.",
        // It is a histogram.
        "raft_log_sync_seconds": "The time that syncs of the log take.",
        "raft_scrub_passes": "How often log and snapshots were reread since the start.",
        "raft_scrub_bytes": "The bytes that were reread since the start.",
        // See `docs/reference/storage.md`.
        "raft_damage_found": "How often the log, a snapshot or a small file was found damaged or missing.",
        // It differs from `raft_damage_found` during a repair.
        "raft_damage_repaired": "How often such damage was repaired.",
        "raft_state_bytes": "The size of the keys, values and leases, as it counts for the quota.",
        // See `docs/reference/cluster.md`.
        "raft_unavailable": "1 while the node serves no clients, because it catches up or replaces its state.",
        "raft_votes_missing": "The members that rejoin, and do not have their vote back yet.",
        "raft_replicas_missing": "On a host: the groups in which it lacks its data or its vote.",
        // See `docs/reference/storage.md`.
        "raft_quota_bytes": "The size at which puts and new leases are refused.",
        // It is `NaN` while the node does not serve, and absent on a witness.
        "raft_permissions_enabled":
            "1 while permissions are enabled, 0 while a client without rules may use every key.",
        // Labels: user. See `docs/server/permissions.md`.
        "raft_user_bytes": "The size of the keys that a user may write, and of its leases.",
        // Labels: user.
        "raft_user_leases": "The leases of a user.",
        // Labels: user.
        "raft_user_watches": "The watches of a user at this node.",
        // Labels: user.
        "raft_user_sessions": "The sessions of a user.",
        // Labels: user. It exists only if the limit is set.
        "raft_user_limit_bytes": "The size at which a user's puts and new leases are refused.",
        // Labels: user. It exists only if the limit is set.
        "raft_user_limit_leases": "The most leases of a user.",
        // Labels: user. It exists only if the limit is set.
        "raft_user_limit_watches": "The most watches of a user at one node.",
        // Labels: user. It exists only if the limit is set.
        "raft_user_limit_sessions": "The most sessions of a user.",
        "raft_history_bytes": "The size of the history of changes.",
        "raft_state_file_bytes": "The size of the state's files.",
        "raft_keys": "The number of keys.",
        "raft_leases": "The number of leases.",
        "raft_watches": "The watches that this node serves.",
        "raft_revision": "The revision of the last change that this node has applied.",
        // Labels: kind. The kinds are `anonymous` and `file`. The kernel can reclaim the second kind, except for locked
        // code.
        "raft_resident_memory_bytes": "The memory of the process that is in RAM: anonymous, or mapped from a file.",
        // Labels: peer. The peer may also be down. A host reports only the peers that do not answer.
        "raft_link_is_broken": "1 if this member gets no answers from the peer.",
        // Labels: peer.
        "raft_peer_round_trip_seconds": "On the leader: the shortest recent round trip to a member that it reaches.",
        "raft_timers": "On the leader: the timers that an application has set.",
        "raft_pending_effects": "On the leader: the effects of an application that are not known to be done.",
        "raft_pending_messages": "On the leader: the messages between actors that are not known to have arrived.",
        // A message is returned to its sender.
        "raft_undelivered_messages": "On the leader: the messages of actors that it has returned since its start.",
        // They form the dead-letter queue: see `docs/actors/actors.md`.
        "raft_parked_messages": "On the leader: the messages of actors that are held, or undelivered and not handled.",
        "raft_parked_message_bytes": "On the leader: the size of the parked messages.",
        // It also counts the timers that wait for the end of a hold: see `docs/library/traps.md`.
        "raft_held_timers": "On the leader: the timers of skipped entries, which wait for an operator.",
        // See `docs/reference/safeguards.md`.
        "raft_divergence_reports": "The divergences of a program that no operator has cleared.",
        "raft_held_effects": "On the leader: the effects that wait for the end of a hold.",
        "raft_failing_effects": "On the leader: the pending effects of which an attempt has failed.",
        "raft_time_offset_seconds": "On the leader: how far an application's time is ahead of the clocks of a quorum.",
        "raft_clock_skew_seconds": "On the leader: the largest distance of a member's clock from those of a quorum.",
        "raft_effect_failures": "How often an effect has failed on this node.",
        "raft_groups": "On a host: the groups of which it has a replica.",
        "raft_groups_led": "On a host: the groups that it leads.",
        "raft_groups_resting": "On a host: the groups that rest.",
        "raft_groups_leaderless": "On a host: the groups for which it knows no leader.",
        "raft_groups_stopped": "On a host: the replicas that have stopped.",
        "raft_groups_stalled": "On a host: the replicas that do not apply their committed entries.",
        // They have too few or too many voters, or too few zones.
        "raft_groups_misplaced":
            "On a host of actors: the groups that it leads and that lack replicaCount voters in the most zones.",
        "raft_host_election_timeout_seconds": "On a host: the least time that its groups wait for a leader.",
        "raft_groups_moving": "On a host: the unfinished moves to it.",
        "raft_host_is_stalled":
            "1 while a host's log completes no write, most of its links work in only one direction, or groups of actors are lost or differ in number.",
        "raft_hosts_unreachable": "On a host: the other hosts that do not answer.",
        "raft_host_is_draining": "1 while a host hands its leaderships to others.",
        "raft_host_memory_bytes": "On a host: the memory in use for the entries of all groups.",
        "raft_log_live_bytes": "On a host: the part of the log that is still needed.",
        "raft_disk_bytes": "The size of the file system with the data.",
        "raft_disk_free_bytes": "The free space of the file system with the data, without what only root may use.",
        // Only this member's backups count. It is `NaN` without `--backup`.
        "raft_backup_age_seconds":
            "The age of the newest regular backup, or the time since the start if there is none.",
        // `--every` sets it. It is `NaN` without `--backup`.
        "raft_backup_interval_seconds": "The time between two regular backups.",
        // Only this member's backups count. It is `NaN` without `--backup`.
        "raft_backups": "The number of regular backups.",
        // It is `NaN` without `--backup`.
        "raft_backup_is_failing": "1 if the last regular backup has failed.",
        // It is `NaN` on other nodes.
        "raft_peers": "On the leader: the number of other members.",
        // It is `NaN` on other nodes.
        "raft_peers_reachable": "On the leader: the other members that it reaches.",
        // It is `NaN` on other nodes.
        "raft_failure_tolerance": "On the leader: how many more voters may fail; negative while writes have stopped.",
        // It is `NaN` on other nodes. A host counts the replicas whose state differs, in the groups that it leads.
        "raft_members_differing": "On the leader: the members whose state differs.",
        // A host counts the groups that it leads.
        "raft_overloaded_by_apply":
            "On the leader: 1 while commands arrive faster than the state machine applies them.",
        // A host counts the groups that it leads.
        "raft_overloaded_by_replication":
            "On the leader: 1 while commands arrive faster than the disks or the network take them.",
        // A host counts the groups that it leads.
        "raft_write_stops": "On the leader: 1 while writes are stopped, because members have differed.",
        // A host counts the groups that it leads.
        "raft_closed_leaders": "On the leader: 1 while its own state differs. If that lasts, no voter matches.",
        // It is `NaN` except on a leader with a voting witness.
        "raft_copies": "With a witness: the voters with data that hold every acknowledged write.",
        // It is `NaN` except on a leader with a voting witness.
        "raft_copies_usual": "With a witness: how many hold them while none is absent.",
        // It is `NaN` except on a leader with a voting witness.
        "raft_voters_absent": "With a witness: the voters with data that are silent or store nothing.",
        // It is `NaN` except on a leader with a voting witness.
        "raft_voters_catching_up": "With a witness: the voters that answer but lack acknowledged writes.",
        // Labels: kind. The kind `node` is the node's own certificate. The kinds `intermediate`, `authority` (a CA) and
        // `revocation-list` (a CRL) report the first of their kind to expire, or `NaN` if there is none.
        "raft_certificate_days_left": "The days until a certificate or a revocation list expires.",
        // Labels: kind. If several of a kind expire within a week, it is the smallest share.
        "raft_certificate_lifetime_left_ratio": "The share of a certificate's or a list's lifetime that is left.",
        // Labels: kind. The kinds are those of `raft_certificate_days_left`.
        "raft_certificate_not_after_seconds": "When a certificate or a revocation list expires, since 1970.",
        "raft_certificate_reloads": "How often the certificate files were loaded again.",
        "raft_certificate_reload_failures": "How often loading the certificate files has failed.",
        // These CRLs are in the member's own files.
        "raft_certificate_skipped_lists": "The warnings about revocation lists that cannot count.",
        "raft_certificate_dropped_connections":
            "The connections that ended because their certificate was no longer accepted.",
        // Labels: rule. `RefusalRule` in RaftTransport lists the rules.
        "raft_refused_connections_total": "The refused connections, by the rule that they broke.",
        // Labels: method, status. A program's calls on its own node have the methods `raft.client.program/Write` and
        // `raft.client.program/Read`.
        "raft_requests_total": "The finished calls, by method and status.",
        // Labels: method. It is a histogram, which measures one call in 16 on busy connections and nodes.
        "raft_request_seconds": "The time from the arrival of a call to its answer.",
        // See `docs/library/programs.md`.
        "raft_program_metrics_dropped": "How often a metric of the program was left out, for its name or a limit.",
        // Labels: kind, name, type, status. The type is `message` or `query`. The status is `ok`, or the status of the
        // error as in `docs/reference/wire.md`.
        "raft_actor_calls_total": "The finished calls of actors, by kind, name, type and status.",
        // Labels: kind, name, type. It is a histogram. The time begins when the call arrives at the replica.
        "raft_actor_call_seconds": "The time from the arrival of such a call to its answer.",
        // Labels: kind. The kinds are `requests` and `answers`.
        "raft_client_memory_bytes": "The memory in use for the requests and the answers of clients.",
        // `--max-memory` sets it.
        "raft_client_memory_limit_bytes": "The limit for the memory of clients.",
        // Only those at `--listen` count.
        "raft_connections": "The accepted connections that are open.",
        // A host reports the sum for its replicas.
        "raft_sessions": "The sessions of clients.",
        // A host reports the sum for its replicas.
        "raft_session_reply_bytes": "The size of the replies that sessions keep.",
        "raft_stored_actors": "The actors of all replicas in this process.",
        // Changed actors are estimated from the last snapshot, so the value is too low before the first snapshot.
        "raft_stored_actor_bytes": "An estimate of the memory of those actors.",
        "raft_stored_timers": "The timers of all replicas in this process.",
        "raft_stored_timer_bytes": "An estimate of the memory of those timers.",
        "raft_stored_keys": "The idempotency keys of all replicas in this process.",
        "raft_stored_key_bytes": "An estimate of the memory of those keys, with their replies.",
        // Messages that are on their way count too.
        "raft_stored_messages": "The waiting messages between actors of all replicas in this process.",
        "raft_stored_message_bytes": "The size of those messages.",
        "raft_host_memory_needed_bytes":
            "On a node with its state or keys in memory, or a host of actors: its memory, with the room for snapshots and starts.",
        // See `docs/actors/operate-hosts.md`.
        "raft_host_memory_limit_bytes": "On such a node or host: the memory that it may use.",
        "raft_host_memory_is_short": "1 while a host makes its groups refuse new actors and idempotency keys.",
        "raft_start_time_seconds": "When the process started, since 1970.",
    ]
}
