# The leader changes by PreVote, with a proposal, a compaction and a crash.
system: raft-nodes
node: hashicorp-raft
size: {members: 3, terms: 3, proposals: 1, compactions: 1, crashes: 1, messages: 3}
options: {elected: true, pre_vote: true}
expected: holds
