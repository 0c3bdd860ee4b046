# Without CheckQuorum, members vote while they hear a leader, and an isolated leader stays: it has no lease for reads.
system: raft-clocks
options: {check_quorum: false}
expected: violated
property: steps_down_in_time
distinct:
  - {size: {}, states: 71}
bug:
  effect: a leader without a quorum is still leader
  reference: "etcd#8450"
  control: {check_quorum: true}
  refused_by: {lease_reads: grant_vote.not_protected}
