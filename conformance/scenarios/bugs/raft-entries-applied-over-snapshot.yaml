# A member still applies the change to a joint membership when a snapshot arrives that has it: the change is applied twice.
system: raft
size: {members: 3, learners: 1, terms: 1, heartbeats: 1, drops: 1, changes: 2, compactions: 1, slow_applies: 1, window: 1, messages: 3}
options: {replace: true, explicit: true, elected: true}
bugs: [entries_applied_over_snapshot]
expected: violated
property: no_panic
distinct:
  - {size: {}, states: 59440}
bug:
  effect: a member panics
