# A leader accepts a second membership change before the first is applied.
system: raft
size: {members: 4, terms: 1, changes: 2, messages: 6}
options: {remove: true, remove_two: true, elected: true}
bugs: [second_change_admitted]
expected: violated
property: one_change_at_a_time
distinct:
  - {size: {}, states: 13}
bug:
  effect: a leader accepts two overlapping membership changes
  refused_by: {membership: propose_simple.no_pending_change}
