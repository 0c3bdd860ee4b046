# One election, a proposal, and a crash at any moment.
system: raft-nodes
node: tikv-raft
size: {members: 3, terms: 1, proposals: 1, crashes: 1, candidates: 2, messages: 3}
expected: holds
