# Alerts for embedded nodes, servers and hosts. They expect one scrape job for each cluster, with a name that begins
# with "raft". repair.md, members.md and security.md in docs/operations describe the remedies in detail.
groups:
  - name: raft
    rules:
      - alert: RaftClusterDown
        expr: max by (job) (up{job=~"raft.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} answers"
          description: "Start the members; the last lines of their logs say why they stopped. If `raft status` reaches them, check the network and the certificate of Prometheus."

      # With service discovery, a target that is gone has no `up` at all.
      - alert: RaftNotScraped
        expr: count by (job) (last_over_time(up{job=~"raft.*"}[1d])) unless count by (job) (up{job=~"raft.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has lost all its targets, so no other alert can fire"
          description: "Check whether its nodes still exist, and the service discovery. If the cluster was retired, silence this alert for a day."

      # It includes RaftNoLeader, so that it also fires while leaders come and go without writing anything.
      - alert: RaftWritesStopped
        expr: |
          count by (job) (
            raft_role{role="leader"} == 1 and ignoring (role) (
              raft_failure_tolerance < 0
              or raft_unavailable == 1
              or (raft_last_index > raft_applied_index and idelta(raft_applied_index[5m]) == 0)))
          or max by (job) (raft_role{role="leader"}) == 0
          or max by (job) (up{job=~"raft.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} completes no writes"
          description: "`raft status` says why: there is no leader, too few voters or zones store its entries, or its disk or state machine is stuck."

      - alert: RaftTwoLeaders
        expr: sum by (job) (raft_role{role="leader"}) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} leaders: clients may write to different clusters"
          description: "Old members run beside a restored or recovered cluster, or a cluster was bootstrapped twice. Stop the wrong side, and keep its data. Separate clusters need separate scrape jobs."

      - alert: RaftGroupsDown
        expr: raft_groups_leaderless + raft_groups_stalled + raft_groups_stopped + raft_host_is_stalled > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Groups on the host {{ $labels.instance }} make no progress"
          description: "`raft group list` names them; see docs/actors/operate-hosts.md."

      - alert: RaftMemoryFillsUp
        expr: raft_host_memory_needed_bytes / raft_host_memory_limit_bytes > 0.65
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizePercentage }} of its memory limit"
          description: "At 80 % a host's groups refuse new actors and keys, and a node may refuse new keys and lack the room for a snapshot. Add memory, or remove data; for hosts, see docs/actors/operate-hosts.md."

      - alert: RaftMemoryShort
        expr: max_over_time(raft_host_memory_is_short[2m]) == 1
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "The groups of the host {{ $labels.instance }} refuse new actors and idempotency keys"
          description: "Add memory or hosts, remove actors, or shorten keyLifetime. They accept again by themselves."

      - alert: RaftReplicasMissing
        expr: max by (job) (raft_votes_missing) > 0 or raft_replicas_missing > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A member of {{ $labels.job }} lacks data or its vote"
          description: "Stop no other member. `raft status` or `raft group list` says why it does not get on."

      - alert: RaftLinkBroken
        expr: raft_link_is_broken == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach member {{ $labels.peer }} of {{ $labels.job }}"
          description: "If that member runs, repair the route or the firewall between the two. Until then, the failure of a third member can stop the cluster."

      - alert: RaftGroupsMisplaced
        expr: sum by (job) (raft_groups_misplaced) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Groups of {{ $labels.job }} have too few or too many voters, or too few zones"
          description: "`raft group list` names them. Add a host, or read in the hosts' logs why moves are given up."

      - alert: RaftNoLeader
        expr: max by (job) (raft_role{role="leader"}) == 0 or max by (job) (up{job=~"raft.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader: nothing can be written"
          description: "Start the members that are down; a majority must run and reach each other. The log line 'no leader can be elected' names each voter that a node cannot reach, and why."

      - alert: RaftNodeDown
        expr: up{job=~"raft.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Look at the last lines of its log. If its disk is lost, remove the member and add it again with an empty directory."

      - alert: RaftNextFailureStopsWrites
        expr: max by (job) (raft_failure_tolerance) < 1 and max by (job) (raft_peers) > 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} stops writing when one more voter fails"
          description: "`raft member list` shows which members do not answer. Start or replace them before you stop any other one."

      - alert: RaftWritesOnFewerDisks
        expr: max by (job) (raft_copies_usual - raft_copies) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Acknowledged writes of {{ $labels.job }} are on fewer disks than usual"
          description: "The witness has stood in for a voter with data. `raft status` names it: start it, and stop no other member until it has caught up. New writes wait while it does."

      - alert: RaftStatesDiffer
        expr: max by (job) (raft_members_differing) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The state of a member of {{ $labels.job }} differs from that of the others"
          description: "`raft status` names the member. It serves nothing until it has copied a matching state. If that repeats, run one corrected build on all members, or check the member's memory: see 'State divergence' in docs/operations/repair.md."

      # A closed leader hands over at once if a voter matches, and a stop for an accepted state ends with its copy.
      - alert: RaftStoppedByDivergence
        expr: max by (job) (raft_write_stops + raft_closed_leaders) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} takes no writes, because its members have answered differently"
          description: "`raft status` names the entry, the command and the field. If writes are stopped, run one corrected build on all members, or `raft held drop divergence`. If no voter matches, reads fail too: start the missing member or the earlier build, or give up answers with `raft held accept NODE`."

      - alert: RaftDamageNotRepaired
        expr: raft_damage_found > raft_damage_repaired
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a damaged file that it has not replaced"
          description: "Its log names the file. Do not restart it: the repair needs its running state, and room for a snapshot."

      - alert: RaftDiskFull
        expr: raft_log_is_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no room for its log, and accepts no writes"
          description: "Free space on the disk with the data, but delete nothing in the data directory. The node continues by itself."

      - alert: RaftDiskFillsUp
        expr: raft_disk_free_bytes / raft_disk_bytes < 0.15
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full"
          description: "The default quota assumes that the node has the disk for itself. Enlarge the disk, remove other files, or delete keys and run `raft compact`."

      - alert: RaftQuotaNearlyReached
        expr: max by (job) (raft_state_bytes / raft_quota_bytes) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The keys and values of {{ $labels.job }} take more than 80 % of the quota"
          description: "At the quota, puts and new leases are refused. Delete keys, or give every member a larger disk or --quota."

      - alert: RaftQuotaReached
        expr: max by (job) (raft_state_bytes / raft_quota_bytes) >= 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has reached its quota, and refuses puts"
          description: "Delete keys, or give every member a larger disk or --quota. Writes work again at once."

      - alert: RaftDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(raft_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync a write"
          description: "Every write waits for a majority of the disks, and elections for four syncs in a row. Find out what else uses the disk; `raft check disk` measures it."

      - alert: RaftMemberLags
        expr: max by (job) (raft_commit_index) - on (job) group_right () raft_applied_index > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind"
          description: "It serves old data to local reads, and cannot replace the leader soon. If the gap does not shrink, its disk, processor or network is too slow for the load."

      - alert: RaftElectionsRepeat
        expr: max by (job) (changes(raft_term[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} elects one leader after the other"
          description: "Writes pause during each election. Look for members that pause for longer than the election timeout: slow disks, busy processors, lost packets."

      - alert: RaftNodeRestarts
        expr: changes(raft_start_time_seconds[30m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} starts again and again"
          description: "The last lines of its log before each start say why it stopped."

      - alert: RaftCallsFail
        expr: |
          sum by (job) (rate(raft_requests_total{method=~"raft.client.*|etcdserverpb.*",status=~"unavailable|deadlineExceeded|resourceExhausted|internal"}[5m]))
            / sum by (job) (rate(raft_requests_total{method=~"raft.client.*|etcdserverpb.*",method!~".*/ListMembers"}[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} fails to serve {{ $value | humanizePercentage }} of its calls"
          description: "`raft top` shows which node it is, and how busy it is. resourceExhausted means that a limit is reached: see docs/reference/limits.md."

      - alert: RaftConnectionsRefused
        expr: increase(raft_refused_connections_total{rule="places"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses connections because all are taken"
          description: "Share clients between threads instead of opening one for each, or raise --max-connections and the limit of open files."

      - alert: RaftCertificateExpires
        expr: >-
          (raft_certificate_days_left{kind!="revocation-list"} < 7 or raft_certificate_days_left{kind="revocation-list"} < 1)
          unless raft_certificate_lifetime_left_ratio > 0.125
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.kind }} certificate or list of {{ $labels.instance }} was not renewed, and has {{ $value }} whole days left"
          description: "Then no other member or client accepts the node. Renew it as described in docs/operations/security.md; the node reads the new files without a restart."

      - alert: RaftCertificateReloadFails
        expr: increase(raft_certificate_reload_failures[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use its new certificate files"
          description: "It continues with the old ones until they expire. `raft status` says what is wrong with the new ones."

      - alert: RaftRevocationListSkipped
        expr: raft_certificate_skipped_lists > 0
        labels: { severity: critical }
        annotations:
          summary: "A revocation list of {{ $labels.instance }} does not count"
          description: "The member may admit the certificates in that list. Its log and `raft status` name the file and the remedy."

      - alert: RaftDivergence
        expr: max by (job) (raft_divergence_reports) > 0
        labels: { severity: critical }
        annotations:
          summary: "The program of {{ $labels.job }} was not deterministic, and its data may be wrong"
          description: "`raft held list` reports it. Check and correct the data, then run `raft held drop divergence`. See 'State divergence' in docs/operations/repair.md."

      - alert: RaftActorCallsFail
        expr: |
          sum by (job, kind, name) (rate(raft_actor_calls_total{status!="ok"}[5m]))
            / sum by (job, kind, name) (rate(raft_actor_calls_total[5m])) > 0.9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} fails {{ $value | humanizePercentage }} of the calls of {{ $labels.kind }}/{{ $labels.name }}"
          description: "The label `status` of raft_actor_calls_total says how. `raft held list` shows whether they are held."

      - alert: RaftWorkWaits
        expr: sum by (job) (raft_parked_messages + raft_held_timers + raft_held_effects) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} messages, timers and effects of {{ $labels.job }} are held or undelivered"
          description: "`raft held list` says why. Correct the program, or use `raft held retry` or `raft held drop`. When too many messages wait, new work is refused."

      - alert: RaftBackupMissing
        # If no member is set to make backups, the age is NaN, which fails every comparison.
        expr: >
          min by (job) (raft_backup_age_seconds)
          unless min by (job) (raft_backup_age_seconds) <= 2 * max by (job) (raft_backup_interval_seconds)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no recent backup"
          description: "No member makes regular backups. `raft status` says why; `raft snapshot save` makes one by hand."

      - alert: RaftBackupFails
        expr: raft_backup_is_failing == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot make backups; other members take over while they can"
          description: "`raft status` says why. Usually the folder is missing, not mounted or full."
