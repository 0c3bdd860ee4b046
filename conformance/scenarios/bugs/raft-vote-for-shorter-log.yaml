# A vote is granted to a candidate whose log is behind.
system: raft
size: {members: 3, terms: 2, proposals: 1, messages: 3}
bugs: [vote_for_shorter_log]
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 2923}
bug:
  effect: a leader lacks a committed entry
  refused_by: {raft: grant_vote.up_to_date}
