# A follower commits the leader's commit index instead of the prefix that is known to match.
system: raft
size: {members: 3, terms: 2, proposals: 1, heartbeats: 1, messages: 3}
bugs: [commit_beyond_matched_prefix]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 1768}
bug:
  effect: a member panics
  refused_by: {raft: send_heartbeat.within_match}
