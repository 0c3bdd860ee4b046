# A read and a proposal, at members that apply entries later than they commit them.
system: raft
size: {members: 2, terms: 1, proposals: 1, reads: 1, slow_applies: 2, messages: 3}
options: {elected: true}
expected: holds
refines: [raft, reads]
distinct:
  - {size: {}, states: 313}
