# The leader transfers its leadership, possibly to another member than first requested, or abandons the transfer; followers
# propose, too.
system: raft
size: {members: 3, terms: 2, proposals: 1, transfers: 1, messages: 3}
options: {forward_proposals: true, elected: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 113714}
  - {size: {candidates: 1}, states: 66673}
