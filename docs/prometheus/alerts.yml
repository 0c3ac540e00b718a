# Alert rules for Prometheus 2.42 or later. docs/metrics.md explains each one, and alertmanager.yml
# turns the alerts of one cause into one page.
#
# Each scrape of a port that workers share reaches only one of them. So the rules drop the label
# `worker`, because `for` would otherwise start over whenever another worker answers.
groups:
  - name: cluster-gossip
    rules:
      - alert: GossipNodeCutOff
        expr: max without (worker) (cluster_gossip_partitioned == 1 or cluster_gossip_isolated == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot reach most members: network partition or outage"
      - alert: GossipMembersDisagree
        expr: >-
          max by (job) (cluster_gossip_members{status="alive"})
          != min by (job) (cluster_gossip_members{status="alive"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "members of {{ $labels.job }} report different member counts"
      - alert: GossipNodeNotJoined
        expr: max without (worker) (cluster_gossip_state{state=~"starting|failed"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is {{ $labels.state }} and is not part of a cluster"
      - alert: GossipMemberLost
        expr: max by (job) (increase(cluster_gossip_members_lost_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "a member of {{ $labels.job }} has crashed, hung or become unreachable"
      - alert: GossipMemberBanned
        expr: >-
          max by (job) (cluster_gossip_members{status="banned"}) > 0
          or max by (job) (increase(cluster_gossip_members_banned_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "a member of {{ $labels.job }} is banned: its entries are hidden"
      - alert: GossipNoLeader
        expr: max without (worker) (cluster_gossip_elections_without_leader) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} campaigns in an election that has no leader"
      - alert: GossipJobFailing
        expr: sum without (worker) (increase(cluster_gossip_job_failures_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "a leader job has failed on {{ $labels.instance }}"
      # This can affect a single worker, so its last sample counts while its host is scraped.
      - alert: GossipJobEnded
        expr: >-
          max without (worker) (last_over_time(cluster_gossip_jobs_ended[5m])) > 0
          and ignoring (worker) cluster_gossip_jobs_ended
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} no longer runs a leader job, because it has failed"
      - alert: GossipSharedValueRejected
        expr: max without (worker) (cluster_gossip_shared_values_rejected) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} ignores a shared value that it cannot use"
      - alert: GossipPathBlocked
        expr: >-
          max without (worker) (last_over_time(cluster_gossip_path_faults[5m])) > 0
          and ignoring (worker) cluster_gossip_path_faults
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach a live member directly over UDP or TCP"
      - alert: GossipNotSealed
        expr: max without (worker) (cluster_gossip_keys_unenforced) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has keys but accepts plaintext: anyone can join"
      - alert: GossipMembersFlap
        expr: max without (worker) (increase(cluster_gossip_refutations_total[10m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is repeatedly suspected although it is running"
      - alert: GossipTimersLate
        expr: >-
          histogram_quantile(0.9,
          sum by (job, instance, le) (rate(cluster_gossip_timer_lateness_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is overloaded: its timers fire late"
      - alert: GossipPacketsRefused
        expr: >-
          sum by (job, instance, reason)
          (rate(cluster_gossip_dropped_total{reason=~"cluster|version|key|plain|forged|sealed"}[5m]))
          > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is dropping packets ({{ $labels.reason }})"
      - alert: GossipConfigRejected
        expr: max without (worker) (cluster_gossip_config_rejected_keys) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects a shared value: its log names the key"
      - alert: GossipEntriesRefused
        expr: >-
          sum without (worker) (increase(cluster_gossip_entries_total{result="refused"}[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has reached a limit and is rejecting entries"
      - alert: GossipMessagesDropped
        expr: >-
          sum without (worker)
          (rate(cluster_gossip_direct_messages_total{result="dropped"}[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is dropping direct messages"
      - alert: GossipSharedFileFailing
        expr: max without (worker) (cluster_gossip_shared_file_failing) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot save its shared values: check the disk space"
      - alert: GossipSharedValuesGone
        expr: >-
          max by (job) (max_over_time(cluster_gossip_shared_values_permanent[6h])) > 1
          > 2 * max by (job) (cluster_gossip_shared_values_permanent)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "most of the {{ $value }} shared values of {{ $labels.job }} are gone"

  # These rules work with the metrics of the members, of `cluster-gossip serve`, or of both, and
  # fire once per cluster, service or schedule. A cause keeps firing until its symptoms have ended.
  - name: cluster-gossip-services
    rules:
      - alert: GossipPartition
        expr: >-
          max by (job) (cluster_gossip_partitioned == 1 or cluster_gossip_isolated == 1
          or cluster_gossip_finding{kind=~"partition|split"})
        for: 30s
        keep_firing_for: 2m
        labels: { severity: critical }
        annotations:
          summary: "members of {{ $labels.job }} cannot reach each other: partition or outage"
      # Failing checks count at once. A service that is only restarting gets another minute.
      - alert: GossipServiceDown
        expr: >-
          max by (job, service_name) (cluster_gossip_service_endpoints{state="healthy"}) == 0
          and on (job, service_name) (
            cluster_gossip_service_endpoints{state=~"failing|unresponsive"} > 0
            or max by (job, service_name)
              (max_over_time(cluster_gossip_service_endpoints{state="healthy"}[1m])) == 0
            and on (job, service_name) cluster_gossip_service_endpoints offset 1m
          )
        for: 15s
        keep_firing_for: 2m
        labels: { severity: critical }
        annotations:
          summary: "the service {{ $labels.service_name }} has no healthy endpoint"
          description: "Check its dependencies. `cluster-gossip services` shows the reasons."
      # The last clause of these three is for the flat names, which have only totals.
      - alert: GossipEndpointUnhealthy
        expr: >-
          max by (job, service_name)
          (cluster_gossip_service_endpoints{state=~"failing|unresponsive"}) > 0
          and on (job, service_name) cluster_gossip_service_endpoints{state="healthy"} > 0
          or max by (job) (cluster_gossip_service_endpoints_unhealthy) > 0
          unless on (job) cluster_gossip_service_endpoints
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "an application of the service {{ $labels.service_name }} hangs or is failing"
          description: "`cluster-gossip services` names the member and the reason."
      - alert: GossipScheduleFailing
        expr: >-
          max by (job, schedule) (cluster_gossip_schedule_failing) == 1
          unless on (job, schedule) cluster_gossip_schedule_paused == 1
          or max by (job) (cluster_gossip_schedules_failing) > 0
          unless on (job) cluster_gossip_schedule_failing
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "the schedule {{ $labels.schedule }} is failing"
          description: "`cluster-gossip schedules` shows the error."
      - alert: GossipScheduleOverdue
        expr: >-
          max by (job, schedule) (cluster_gossip_schedule_overdue) == 1
          unless on (job, schedule) cluster_gossip_schedule_failing == 1
          or max by (job) (cluster_gossip_schedules_overdue) > 0
          unless on (job) (cluster_gossip_schedule_overdue or cluster_gossip_schedules_failing > 0)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "the schedule {{ $labels.schedule }} is overdue"
          description: "`cluster-gossip check` shows the cause."

  # These rules need the metrics of `cluster-gossip serve`. The first two wait on the number of
  # findings instead of using `for`, which would start over whenever the culprit changes. They
  # skip the findings that have an alert above.
  - name: cluster-gossip-findings
    rules:
      - alert: GossipProblem
        expr: >-
          cluster_gossip_finding{level="problem",
          kind!~"endpoint_.*|service_down|schedule_(failing|overdue)"}
          and on (job, instance, level) min_over_time(cluster_gossip_findings[2m]) > 0
          and on (job, instance, level) cluster_gossip_findings offset 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.culprit $labels.job }}: {{ $labels.title }}"
          description: "The dashboard at {{ $labels.instance }} has the details and the remedy."
      - alert: GossipWarning
        expr: >-
          cluster_gossip_finding{level="warning"}
          and on (job, instance, level) min_over_time(cluster_gossip_findings[5m]) > 0
          and on (job, instance, level) cluster_gossip_findings offset 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.culprit $labels.job }}: {{ $labels.title }}"
          description: "The dashboard at {{ $labels.instance }} has the details and the remedy."
      - alert: GossipMemberStillMissing
        expr: cluster_gossip_finding{level="notice",kind="lost"}
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.culprit }} is still missing: restart it, or retire it"
      - alert: GossipDashboardDown
        expr: up == 0 and on (job, instance) last_over_time(cluster_gossip_findings[1d])
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "the dashboard at {{ $labels.instance }} is down, so findings raise no alerts"
