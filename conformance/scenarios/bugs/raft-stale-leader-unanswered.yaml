# A member of a higher term does not respond to the leader of a lower one, whose followers are under its lease: it never rejoins.
system: raft
size: {members: 3, terms: 3, candidates: 1, messages: 3}
options: {check_quorum: true, endless_heartbeats: true, elected: true, recovery: true}
bugs: [stale_leader_unanswered]
expected: violated
property: all_follow
distinct:
  - {size: {}, states: 145776}
bug:
  effect: a member can no longer rejoin the others
