# A follower of Raft with any log receives any slice of its leader's log, with any commit index, in any order.
system: follower
expected: holds
distinct:
  - {size: {}, states: 83}
