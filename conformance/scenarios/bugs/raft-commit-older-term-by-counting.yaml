# Figure 8 of the paper with three members: an entry of an older term is on a majority, counts as committed, and is overwritten.
# Messages hold one entry, otherwise the leader's own would be sent with it.
system: raft
size: {members: 3, terms: 4, candidates: 2, page_bytes: 1, messages: 4}
bugs: [commit_older_term_by_counting]
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 417930}
bug:
  effect: a leader lacks a committed entry
  refused_by: {raft: advance_commit.entry_of_own_term}
