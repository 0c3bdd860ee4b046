# A delayed rejection makes a leader resend entries that the follower has acknowledged.
system: raft-nodes
node: tikv-raft
size: {members: 2, terms: 1, proposals: 2, heartbeats: 1, messages: 3}
options: {elected: true}
expected: violated
property: next_index_above_match_index
