# A leader proposes to leave a joint membership again with each entry that is applied meanwhile, and there is nothing left to
# leave.
system: raft
size: {members: 3, learners: 1, terms: 1, changes: 1, proposals: 2, apply_bytes: 1, messages: 4}
options: {replace: true, elected: true}
bugs: [auto_leave_repeated]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 71042}
bug:
  effect: a member panics
  refused_by: {membership: propose_leave.no_pending_change}
