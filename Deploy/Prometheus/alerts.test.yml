# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: A healthy cluster raises no alert
    interval: 1m
    input_series:
      - { series: 'up{job="raft",instance="a"}', values: "1x180" }
      - { series: 'raft_role{job="raft",instance="a",role="leader"}', values: "1x180" }
      - { series: 'raft_role{job="raft",instance="b",role="leader"}', values: "0x180" }
      - { series: 'raft_failure_tolerance{job="raft",instance="a"}', values: "1x180" }
      - { series: 'raft_peers{job="raft",instance="a"}', values: "2x180" }
      - { series: 'raft_copies{job="raft",instance="a"}', values: "2x180" }
      - { series: 'raft_copies_usual{job="raft",instance="a"}', values: "2x180" }
      - { series: 'raft_members_differing{job="raft",instance="a"}', values: "0x180" }
      - { series: 'raft_write_stops{job="raft",instance="a"}', values: "0x180" }
      - { series: 'raft_closed_leaders{job="raft",instance="a"}', values: "0x180" }
      - { series: 'raft_log_is_full{job="raft",instance="a"}', values: "0x180" }
      - { series: 'raft_disk_bytes{job="raft",instance="a"}', values: "100x180" }
      - { series: 'raft_disk_free_bytes{job="raft",instance="a"}', values: "40x180" }
      - { series: 'raft_term{job="raft",instance="a"}', values: "7x180" }
      - { series: 'raft_start_time_seconds{job="raft",instance="a"}', values: "1000x180" }
      - { series: 'raft_commit_index{job="raft",instance="a"}', values: "0+50000x180" }
      - { series: 'raft_applied_index{job="raft",instance="a"}', values: "0+50000x180" }
      - { series: 'raft_applied_index{job="raft",instance="b"}', values: "0+49990x180" }
      - { series: 'raft_log_sync_seconds_bucket{job="raft",instance="a",le="0.005"}', values: "0+60x180" }
      - { series: 'raft_log_sync_seconds_bucket{job="raft",instance="a",le="+Inf"}', values: "0+60x180" }
      - { series: 'raft_requests_total{job="raft",instance="a",method="raft.client.v1.KeyValue/Put",status="ok"}', values: "0+600x180" }
      - { series: 'raft_refused_connections_total{job="raft",instance="a",rule="places"}', values: "0x180" }
      - { series: 'raft_refused_connections_total{job="raft",instance="a",rule="tls"}', values: "0+5x180" }
      - { series: 'raft_certificate_days_left{job="raft",instance="a",kind="node"}', values: "60x180" }
      - { series: 'raft_certificate_reload_failures{job="raft",instance="a"}', values: "3x180" }
      - { series: 'raft_backup_interval_seconds{job="raft",instance="a"}', values: "21600x180" }
      - { series: 'raft_backup_age_seconds{job="raft",instance="a"}', values: "0+60x180" }
      - { series: 'raft_backup_is_failing{job="raft",instance="a"}', values: "0x180" }
    promql_expr_test:
      # What only the leader reports is NaN on the others, and these functions ignore it.
      - expr: max(label_replace(vector(0 / 0), "a", "1", "", "") or vector(1))
        exp_samples: [{ labels: "{}", value: 1 }]
      - expr: min(vector(1) or label_replace(vector(0 / 0), "a", "1", "", ""))
        exp_samples: [{ labels: "{}", value: 1 }]
      - { expr: ALERTS, eval_time: 10m, exp_samples: [] }
      - { expr: ALERTS, eval_time: 180m, exp_samples: [] }

  - name: A cluster without a leader, and a node that does not answer
    interval: 1m
    input_series:
      - { series: 'up{job="raft",instance="a"}', values: "1x20" }
      - { series: 'up{job="raft",instance="b"}', values: "0x20" }
      - { series: 'up{job="other",instance="c"}', values: "0x20" }
      - { series: 'raft_role{job="raft",instance="a",role="leader"}', values: "0x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftNoLeader",alertstate="firing",job="raft",severity="critical"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftWritesStopped",alertstate="firing",job="raft",severity="critical"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftNodeDown",alertstate="firing",instance="b",job="raft",severity="warning"}', value: 1 }

  - name: No alert resolves when the last node stops
    interval: 1m
    input_series:
      - { series: 'up{job="raft",instance="a"}', values: "1x9 0" }
      - { series: 'raft_role{job="raft",instance="a",role="leader"}', values: "0x9 stale" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RaftNoLeader",job="raft"}', value: 1 }
          - { labels: '{alertname="RaftWritesStopped",job="raft"}', value: 1 }

  - name: All nodes are down, or no longer among the targets
    interval: 1m
    input_series:
      - { series: 'up{job="raft",instance="a"}', values: "0x10" }
      - { series: 'up{job="raft-gone",instance="a"}', values: "1 1 stale" }
      - { series: 'up{job="raft-moved",instance="a"}', values: "1 1 stale" }
      - { series: 'up{job="raft-moved",instance="b"}', values: "_ _ 1x8" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RaftClusterDown",job="raft"}', value: 1 }
          - { labels: '{alertname="RaftNoLeader",job="raft"}', value: 1 }
          - { labels: '{alertname="RaftWritesStopped",job="raft"}', value: 1 }
          - { labels: '{alertname="RaftNotScraped",job="raft-gone"}', value: 1 }

  - name: Writes have stopped under a stuck leader, but not under an idle or a busy one
    interval: 1m
    input_series:
      - { series: 'raft_role{job="raft-idle",instance="a",role="leader"}', values: "1x10" }
      - { series: 'raft_last_index{job="raft-idle",instance="a"}', values: "7x10" }
      - { series: 'raft_applied_index{job="raft-idle",instance="a"}', values: "7x10" }
      - { series: 'raft_role{job="raft-busy",instance="a",role="leader"}', values: "1x10" }
      - { series: 'raft_last_index{job="raft-busy",instance="a"}', values: "9+50x10" }
      - { series: 'raft_applied_index{job="raft-busy",instance="a"}', values: "1+50x10" }
      - { series: 'raft_role{job="raft-stuck",instance="a",role="leader"}', values: "1x10" }
      - { series: 'raft_last_index{job="raft-stuck",instance="a"}', values: "8x10" }
      - { series: 'raft_applied_index{job="raft-stuck",instance="a"}', values: "7x10" }
      - { series: 'raft_role{job="raft-flaps",instance="a",role="leader"}', values: "1 0 1 0 1 0 1 0 1 0 1" }
      - { series: 'raft_last_index{job="raft-flaps",instance="a"}', values: "8x10" }
      - { series: 'raft_applied_index{job="raft-flaps",instance="a"}', values: "7x10" }
      - { series: 'raft_role{job="raft-closed",instance="a",role="leader"}', values: "1x10" }
      - { series: 'raft_unavailable{job="raft-closed",instance="a"}', values: "1x10" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RaftWritesStopped",job="raft-stuck"}', value: 1 }
          - { labels: '{alertname="RaftWritesStopped",job="raft-flaps"}', value: 1 }
          - { labels: '{alertname="RaftWritesStopped",job="raft-closed"}', value: 1 }

  - name: A vote or a replica that stays away, but not one that returns in time
    interval: 1m
    input_series:
      - { series: 'raft_votes_missing{job="raft",instance="a"}', values: "1x20" }
      - { series: 'raft_votes_missing{job="raft-healed",instance="a"}', values: "1x10 0x10" }
      - { series: 'raft_replicas_missing{job="raft-hosts",instance="a"}', values: "32x20" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RaftReplicasMissing",job="raft"}', value: 1 }
          - { labels: '{alertname="RaftReplicasMissing",job="raft-hosts"}', value: 1 }

  - name: A host whose memory fills up, and one that refuses now and then
    interval: 1m
    input_series:
      - { series: 'raft_host_memory_needed_bytes{job="raft",instance="a"}', values: "70x20" }
      - { series: 'raft_host_memory_limit_bytes{job="raft",instance="a"}', values: "100x20" }
      - { series: 'raft_host_memory_is_short{job="raft",instance="a"}', values: "0x20" }
      - { series: 'raft_host_memory_is_short{job="raft",instance="b"}', values: "0x13 1 0 1 0 1 0 1" }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",alertname=~"RaftMemory.*"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RaftMemoryFillsUp",instance="a"}', value: 1 }
          - { labels: '{alertname="RaftMemoryShort",instance="b"}', value: 1 }

  - name: Groups that stay misplaced, even while their leaders change
    interval: 1m
    input_series:
      - { series: 'raft_groups_misplaced{job="raft",instance="a"}', values: "1x19 0x20" }
      - { series: 'raft_groups_misplaced{job="raft",instance="b"}', values: "0x19 1x20" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="RaftGroupsMisplaced",job="raft"}', value: 1 }

  - name: Two leaders that last, but not two that one collection sees during a change
    interval: 1m
    input_series:
      - { series: 'raft_role{job="raft",instance="a",role="leader"}', values: "1x10" }
      - { series: 'raft_role{job="raft",instance="b",role="leader"}', values: "1x10" }
      - { series: 'raft_role{job="raft-change",instance="a",role="leader"}', values: "1x10" }
      - { series: 'raft_role{job="raft-change",instance="b",role="leader"}', values: "0x9 1" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RaftTwoLeaders",job="raft"}', value: 1 }

  - name: A host has groups without a leader
    interval: 1m
    input_series:
      - { series: 'raft_groups_leaderless{job="raft",instance="a"}', values: "2x10" }
      - { series: 'raft_groups_stalled{job="raft",instance="a"}', values: "0x10" }
      - { series: 'raft_groups_stopped{job="raft",instance="a"}', values: "0x10" }
      - { series: 'raft_host_is_stalled{job="raft",instance="a"}', values: "0x10" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RaftGroupsDown",job="raft"}', value: 1 }

  - name: The next failure stops writes, but not in a cluster of one, which never tolerates any
    interval: 1m
    input_series:
      - { series: 'raft_failure_tolerance{job="raft-one",instance="a"}', values: "0x20" }
      - { series: 'raft_peers{job="raft-one",instance="a"}', values: "0x20" }
      # The leader changes meanwhile.
      - { series: 'raft_failure_tolerance{job="raft-three",instance="a"}', values: "0x5 _x15" }
      - { series: 'raft_failure_tolerance{job="raft-three",instance="b"}', values: "_x5 0x15" }
      - { series: 'raft_peers{job="raft-three",instance="a"}', values: "2x5 _x15" }
      - { series: 'raft_peers{job="raft-three",instance="b"}', values: "_x5 2x15" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftNextFailureStopsWrites",alertstate="firing",job="raft-three",severity="critical"}', value: 1 }

  - name: A witness stands in for a voter with data
    interval: 1m
    input_series:
      - { series: 'raft_copies{job="raft",instance="a"}', values: "1x10" }
      - { series: 'raft_copies_usual{job="raft",instance="a"}', values: "2x10" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftWritesOnFewerDisks",alertstate="firing",job="raft",severity="critical"}', value: 1 }

  - name: A member differs, and disks are full, almost full and slow
    interval: 1m
    input_series:
      - { series: 'raft_members_differing{job="raft",instance="a"}', values: "1x30" }
      - { series: 'raft_log_is_full{job="raft",instance="a"}', values: "1x30" }
      - { series: 'raft_disk_bytes{job="raft",instance="b"}', values: "100x30" }
      - { series: 'raft_disk_free_bytes{job="raft",instance="b"}', values: "14x30" }
      - { series: 'raft_damage_found{job="raft",instance="b"}', values: "2x30" }
      - { series: 'raft_damage_repaired{job="raft",instance="b"}', values: "1x30" }
      - { series: 'raft_log_sync_seconds_bucket{job="raft",instance="c",le="0.1"}', values: "0+50x30" }
      - { series: 'raft_log_sync_seconds_bucket{job="raft",instance="c",le="0.25"}', values: "0+60x30" }
      - { series: 'raft_log_sync_seconds_bucket{job="raft",instance="c",le="+Inf"}', values: "0+60x30" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftStatesDiffer",alertstate="firing",job="raft",severity="critical"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftDamageNotRepaired",alertstate="firing",instance="b",job="raft",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftDiskFull",alertstate="firing",instance="a",job="raft",severity="critical"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftDiskFillsUp",alertstate="firing",instance="b",job="raft",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftDiskSlow",alertstate="firing",instance="c",job="raft",severity="warning"}', value: 1 }

  - name: One cluster is near its quota, and another has reached it
    interval: 1m
    input_series:
      - { series: 'raft_state_bytes{job="near",instance="a"}', values: "81x30" }
      - { series: 'raft_quota_bytes{job="near",instance="a"}', values: "100x30" }
      - { series: 'raft_state_bytes{job="full",instance="a"}', values: "100x30" }
      - { series: 'raft_quota_bytes{job="full",instance="a"}', values: "100x30" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftQuotaNearlyReached",alertstate="firing",job="near",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftQuotaNearlyReached",alertstate="firing",job="full",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftQuotaReached",alertstate="firing",job="full",severity="critical"}', value: 1 }

  - name: A member lags, leaders change too often, and a node restarts repeatedly
    interval: 1m
    input_series:
      - { series: 'raft_commit_index{job="raft",instance="a"}', values: "0+1000x30" }
      - { series: 'raft_applied_index{job="raft",instance="a"}', values: "0+1000x30" }
      - { series: 'raft_applied_index{job="raft",instance="b"}', values: "0x30" }
      - { series: 'raft_term{job="raft",instance="a"}', values: "0+1x30" }
      - { series: 'raft_start_time_seconds{job="raft",instance="b"}', values: "0+300x30" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftMemberLags",alertstate="firing",instance="b",job="raft",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftElectionsRepeat",alertstate="firing",job="raft",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftNodeRestarts",alertstate="firing",instance="b",job="raft",severity="warning"}', value: 1 }

  - name: Calls fail, connections are refused, and certificates expire or cannot be reloaded
    interval: 1m
    input_series:
      - { series: 'raft_requests_total{job="raft",instance="a",method="raft.client.v1.KeyValue/Put",status="ok"}', values: "0+90x30" }
      - { series: 'raft_requests_total{job="raft",instance="a",method="etcdserverpb.KV/Put",status="unavailable"}', values: "0+10x30" }
      - { series: 'raft_refused_connections_total{job="raft",instance="a",rule="places"}', values: "0+1x30" }
      - { series: 'raft_certificate_days_left{job="raft",instance="a",kind="node"}', values: "6x30" }
      - { series: 'raft_certificate_days_left{job="raft",instance="a",kind="authority"}', values: "700x30" }
      - { series: 'raft_certificate_days_left{job="raft",instance="a",kind="revocation-list"}', values: "3x30" }
      - { series: 'raft_certificate_reload_failures{job="raft",instance="a"}', values: "0x10 1x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftCallsFail",alertstate="firing",job="raft",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftConnectionsRefused",alertstate="firing",instance="a",job="raft",rule="places",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftCertificateExpires",alertstate="firing",instance="a",job="raft",kind="node",severity="critical"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftCertificateReloadFails",alertstate="firing",instance="a",job="raft",severity="warning"}', value: 1 }

  - name: The calls of a program on its own node fail
    interval: 1m
    input_series:
      - { series: 'raft_requests_total{job="raft",instance="a",method="raft.client.program/Read",status="ok"}', values: "0+90x30" }
      - { series: 'raft_requests_total{job="raft",instance="a",method="raft.client.program/Write",status="deadlineExceeded"}', values: "0+10x30" }
    promql_expr_test:
      - expr: ALERTS{alertname="RaftCallsFail"}
        eval_time: 20m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftCallsFail",alertstate="firing",job="raft",severity="warning"}', value: 1 }

  - name: Writes are stopped, or no voter matches, but not a closed leader that hands over
    interval: 1m
    input_series:
      - { series: 'raft_write_stops{job="raft-stopped",instance="a"}', values: "1x10" }
      - { series: 'raft_closed_leaders{job="raft-stopped",instance="a"}', values: "0x10" }
      - { series: 'raft_write_stops{job="raft-closed",instance="a"}', values: "0x10" }
      - { series: 'raft_closed_leaders{job="raft-closed",instance="a"}', values: "3x10" }
      - { series: 'raft_write_stops{job="raft-handover",instance="a"}', values: "0x10" }
      - { series: 'raft_closed_leaders{job="raft-handover",instance="a"}', values: "0x9 1" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RaftStoppedByDivergence",job="raft-stopped"}', value: 1 }
          - { labels: '{alertname="RaftStoppedByDivergence",job="raft-closed"}', value: 1 }

  - name: A divergence is reported, and one message fails while another works
    interval: 1m
    input_series:
      - { series: 'raft_divergence_reports{job="raft",instance="a"}', values: "1x20" }
      - { series: 'raft_actor_calls_total{job="raft",kind="account",name="redeem",status="invalidArgument"}', values: "0+5x20" }
      - { series: 'raft_actor_calls_total{job="raft",kind="account",name="pay",status="invalidArgument"}', values: "0+5x20" }
      - { series: 'raft_actor_calls_total{job="raft",kind="account",name="pay",status="ok"}', values: "0+500x20" }
    promql_expr_test:
      - expr: ALERTS{alertname=~"RaftDivergence|RaftActorCallsFail"}
        eval_time: 20m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftDivergence",alertstate="firing",job="raft",severity="critical"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftActorCallsFail",alertstate="firing",job="raft",kind="account",name="redeem",severity="warning"}', value: 1 }

  - name: One member cannot use a revocation list
    interval: 1m
    input_series:
      - { series: 'raft_certificate_skipped_lists{job="raft",instance="a"}', values: "1x5" }
      - { series: 'raft_certificate_skipped_lists{job="raft",instance="b"}', values: "0x5" }
    promql_expr_test:
      - expr: ALERTS{alertname="RaftRevocationListSkipped"}
        eval_time: 2m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftRevocationListSkipped",alertstate="firing",instance="a",job="raft",severity="critical"}', value: 1 }

  - name: Short-lived certificates and lists alert only at the end of their lifetime
    interval: 1m
    input_series:
      - { series: 'raft_certificate_days_left{job="raft",instance="a",kind="node"}', values: "0x5" }
      - { series: 'raft_certificate_lifetime_left_ratio{job="raft",instance="a",kind="node"}', values: "0.5x5" }
      - { series: 'raft_certificate_days_left{job="raft",instance="a",kind="revocation-list"}', values: "0x5" }
      - { series: 'raft_certificate_lifetime_left_ratio{job="raft",instance="a",kind="revocation-list"}', values: "0.3x5" }
      - { series: 'raft_certificate_days_left{job="raft",instance="a",kind="authority"}', values: "300x5" }
      - { series: 'raft_certificate_lifetime_left_ratio{job="raft",instance="a",kind="authority"}', values: "0.08x5" }
      - { series: 'raft_certificate_days_left{job="raft",instance="b",kind="node"}', values: "0x5" }
      - { series: 'raft_certificate_lifetime_left_ratio{job="raft",instance="b",kind="node"}', values: "0.1x5" }
      - { series: 'raft_certificate_days_left{job="raft",instance="b",kind="intermediate"}', values: "1x5" }
      - { series: 'raft_certificate_lifetime_left_ratio{job="raft",instance="b",kind="intermediate"}', values: "0.001x5" }
    promql_expr_test:
      - expr: ALERTS{alertname="RaftCertificateExpires"}
        eval_time: 3m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftCertificateExpires",alertstate="firing",instance="b",job="raft",kind="node",severity="critical"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftCertificateExpires",alertstate="firing",instance="b",job="raft",kind="intermediate",severity="critical"}', value: 1 }

  - name: One direction of a link is broken
    interval: 1m
    input_series:
      - { series: 'raft_link_is_broken{job="raft",instance="b",peer="3"}', values: "1x20" }
      - { series: 'raft_link_is_broken{job="raft",instance="c",peer="2"}', values: "0x20" }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 11m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftLinkBroken",alertstate="firing",instance="b",job="raft",peer="3",severity="warning"}', value: 1 }

  - name: Messages stay parked through a change of leader
    interval: 1m
    input_series:
      - { series: 'raft_parked_messages{job="raft",instance="a"}', values: "2x3 0x6" }
      - { series: 'raft_parked_messages{job="raft",instance="b"}', values: "0x3 2x6" }
      - { series: 'raft_held_timers{job="raft",instance="a"}', values: "0x10" }
      - { series: 'raft_held_timers{job="raft",instance="b"}', values: "0x10" }
      - { series: 'raft_held_effects{job="raft",instance="a"}', values: "0x10" }
      - { series: 'raft_held_effects{job="raft",instance="b"}', values: "0x10" }
    promql_expr_test:
      - expr: ALERTS{alertname="RaftWorkWaits"}
        eval_time: 6m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftWorkWaits",alertstate="firing",job="raft",severity="warning"}', value: 1 }

  - name: One member's backups fail, and in another cluster nobody makes any
    interval: 4m
    input_series:
      - { series: 'raft_backup_interval_seconds{job="raft-one",instance="a"}', values: "21600x220" }
      - { series: 'raft_backup_interval_seconds{job="raft-one",instance="b"}', values: "21600x220" }
      - { series: 'raft_backup_age_seconds{job="raft-one",instance="a"}', values: "0+240x220" }
      - { series: 'raft_backup_age_seconds{job="raft-one",instance="b"}', values: "100x220" }
      - { series: 'raft_backup_is_failing{job="raft-one",instance="a"}', values: "1x220" }
      - { series: 'raft_backup_interval_seconds{job="raft-two",instance="a"}', values: "21600x220" }
      - { series: 'raft_backup_age_seconds{job="raft-two",instance="a"}', values: "0+240x220" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14h
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftBackupFails",alertstate="firing",instance="a",job="raft-one",severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="RaftBackupMissing",alertstate="firing",job="raft-two",severity="critical"}', value: 1 }

  - name: No member of one cluster is set to make backups, and in another one only the witness is not
    interval: 4m
    input_series:
      - { series: 'raft_backup_interval_seconds{job="raft-one",instance="a"}', values: "NaN NaN NaN NaN NaN" }
      - { series: 'raft_backup_age_seconds{job="raft-one",instance="a"}', values: "NaN NaN NaN NaN NaN" }
      - { series: 'raft_backup_interval_seconds{job="raft-two",instance="a"}', values: "NaN NaN NaN NaN NaN" }
      - { series: 'raft_backup_age_seconds{job="raft-two",instance="a"}', values: "NaN NaN NaN NaN NaN" }
      - { series: 'raft_backup_interval_seconds{job="raft-two",instance="b"}', values: "21600x4" }
      - { series: 'raft_backup_age_seconds{job="raft-two",instance="b"}', values: "100x4" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - { labels: 'ALERTS{alertname="RaftBackupMissing",alertstate="firing",job="raft-one",severity="critical"}', value: 1 }
