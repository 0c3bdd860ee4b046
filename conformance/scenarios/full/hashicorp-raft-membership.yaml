# A follower and the leader are removed, and the leader changes.
system: raft-nodes
node: hashicorp-raft
size: {members: 3, terms: 3, changes: 2, messages: 3}
options: {elected: true, pre_vote: true, remove: true, remove_leader: true}
expected: holds
