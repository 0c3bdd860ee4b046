# A leader counts by a membership that it has only proposed, and commits alone.
system: raft
size: {members: 3, terms: 2, changes: 2, messages: 4}
options: {remove: true, remove_two: true, elected: true}
bugs: [conf_change_applied_when_proposed]
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 1958}
bug:
  effect: a leader lacks a committed entry
  refused_by: {membership: advance_commit.incoming_half}
