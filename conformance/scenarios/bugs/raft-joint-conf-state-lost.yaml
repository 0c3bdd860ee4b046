# A restart from a snapshot forgets that the membership is joint: both halves elect a leader in the same term.
system: raft
size: {members: 4, learners: 1, terms: 2, crashes: 1, changes: 1, compactions: 1, candidates: 1, messages: 4}
options: {replace: true, explicit: true, elected: true, comeback: true}
bugs: [joint_conf_state_lost]
expected: violated
property: election_safety
distinct:
  - {size: {}, states: 701229}
bug:
  effect: a second leader is elected in the same term
