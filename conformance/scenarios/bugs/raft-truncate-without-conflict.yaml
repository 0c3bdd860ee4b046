# Every append truncates the log after its entries.
system: raft
size: {members: 3, terms: 2, proposals: 2, candidates: 1, messages: 4}
options: {elected: true}
bugs: [truncate_without_conflict]
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 37923}
bug:
  effect: a leader lacks a committed entry
  refused_by: {raft: log}
