# In a joint membership the new half elects a leader, while the old half elects another in the same term.
system: raft
size: {members: 4, learners: 1, terms: 2, changes: 1, candidates: 2, messages: 5}
options: {replace: true, explicit: true, elected: true}
bugs: [election_without_joint_quorum]
expected: violated
property: election_safety
distinct:
  - {size: {}, states: 502329}
bug:
  effect: a second leader is elected in the same term
  refused_by: {membership: become_leader.outgoing_half}
