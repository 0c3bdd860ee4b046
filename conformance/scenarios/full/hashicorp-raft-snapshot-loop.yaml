# A follower has an entry after its snapshot, and none before it. It rejects the append that follows the snapshot, and gets
# the snapshot again.
system: raft-nodes
node: hashicorp-raft
size: {members: 3, spares: 1, terms: 3, changes: 2, compactions: 1, messages: 3}
options: {elected: true, pre_vote: true, add: true, remove_leader: true}
node_options: {trailing_logs: 0}
expected: violated
property: next_index_above_match_index
