# The leader transfers its leadership, or abandons the transfer and goes on committing while its request is in flight.
system: raft
size: {members: 3, terms: 1, proposals: 1, transfers: 1, messages: 5}
options: {elected: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 89761}
