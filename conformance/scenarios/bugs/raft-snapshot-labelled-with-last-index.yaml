# A leader labels its snapshot with the last index of its log: uncommitted entries count as committed after a restart.
system: raft
size: {members: 3, terms: 2, proposals: 1, compactions: 1, crashes: 1, candidates: 1, messages: 5}
options: {elected: true}
bugs: [snapshot_labelled_with_last_index]
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 1327}
bug:
  effect: a leader lacks a committed entry
  refused_by: {raft: restart.not_above}
