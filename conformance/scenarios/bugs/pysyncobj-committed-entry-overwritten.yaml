# Term, vote and commit index are not in the journal: after all members have restarted, others elect another leader of the same term.
system: cluster
node: pysyncobj-0.3.14
size: {members: 3, terms: 1, proposals: 1, candidates: 2, heartbeats: 1, restarts: 2, capacity: 2}
leaves_out: [term_never_falls, votes_once, election_safety, leader_completeness, log_matching, acknowledged_entries_kept]
expected: violated
property: state_machine_safety
distinct:
  - {size: {}, states: 117140}
bug:
  effect: members disagree on a committed entry
  reference: "pysyncobj#202"
  node: pysyncobj-0.3.17
