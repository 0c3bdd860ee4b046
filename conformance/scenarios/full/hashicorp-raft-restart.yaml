# One election, a proposal, and a crash at any moment. The first membership is an entry of term 1.
system: raft-nodes
node: hashicorp-raft
size: {members: 3, terms: 2, proposals: 1, crashes: 1, candidates: 2, messages: 3}
expected: holds
