# The first leader and another member campaign with PreVote, and get responses to their earlier campaigns.
system: raft
size: {members: 3, terms: 3, candidates: 1, messages: 5}
options: {elected: true, pre_vote: true, comeback: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 318988}
