# Alertmanager configuration for alerts.yml, so that one cause gives one page. Add your integrations
# to the receivers, or copy the route and the inhibition rules into your own file.
route:
  receiver: ticket
  # An outage that takes down several services is one notification.
  group_by: [job, alertname]
  # The alert for a cause can fire slightly later than the alerts for its symptoms.
  group_wait: 30s
  routes:
    - matchers: ['severity="critical"']
      receiver: page

receivers:
  - name: page
  - name: ticket

inhibit_rules:
  # A partition cuts off nodes, splits elections, and hides members and their endpoints.
  - source_matchers: ['alertname="GossipPartition"']
    target_matchers:
      - alertname=~"Gossip(NodeCutOff|MembersDisagree|MemberLost|MemberStillMissing|NoLeader)"
    equal: [job]
  - source_matchers: ['alertname="GossipPartition"']
    target_matchers: ['alertname=~"Gossip(ServiceDown|Schedule.*|JobFailing|MessagesDropped)"']
    equal: [job]
  - source_matchers: ['alertname="GossipPartition"']
    target_matchers:
      - alertname=~"GossipProblem|GossipWarning"
      - kind=~"partition|split|suspected|unreachable|stalled|lost|missing|seed|disconnected|cut"
    equal: [job]

  # A dependency that is down fails all health checks and all jobs.
  - source_matchers: ['alertname="GossipServiceDown"']
    target_matchers: ['alertname=~"Gossip(EndpointUnhealthy|Schedule.*|JobFailing|NoLeader)"']
    equal: [job]
  - source_matchers: ['alertname="GossipServiceDown"']
    target_matchers: ['alertname="GossipProblem"', 'kind=~"crashed|stalled|unreachable"']
    equal: [job]

  # The dashboard reports the same elections and jobs as the members.
  - source_matchers: ['alertname=~"Gossip(Partition|ServiceDown|NoLeader|ScheduleFailing)"']
    target_matchers:
      - alertname=~"GossipProblem|GossipWarning"
      - kind=~"leaderless|quorum|electing"
    equal: [job]
  - source_matchers: ['alertname=~"Gossip(Partition|ServiceDown|JobFailing|JobEnded)"']
    target_matchers: ['alertname="GossipWarning"', 'kind=~"job_failed|job_ended"']
    equal: [job]

  # A schedule cannot run while its election has no leader.
  - source_matchers: ['alertname="GossipNoLeader"']
    target_matchers: ['alertname="GossipScheduleOverdue"']
    equal: [job]
