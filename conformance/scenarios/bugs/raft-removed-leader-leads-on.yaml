# A leader that has removed itself stays leader: its heartbeats keep the others from electing one that accepts proposals.
system: raft
size: {members: 3, terms: 2, changes: 1, candidates: 1, messages: 3}
options: {remove_leader: true, check_quorum: true, elected: true, recovery: true}
expected: violated
property: removed_leader_steps_down
distinct:
  - {size: {}, states: 42616}
bug:
  effect: a removed member is stuck as leader
  reference: raft#77, raft#83, etcd#10563
  control: {step_down_on_removal: true}
