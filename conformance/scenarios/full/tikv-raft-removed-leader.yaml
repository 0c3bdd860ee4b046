# A leader that has removed itself commits one more entry, and panics.
system: raft-nodes
node: tikv-raft
size: {members: 2, terms: 1, proposals: 1, changes: 1, messages: 3}
options: {elected: true, remove_leader: true}
leaves_out: [next_index_above_match_index]
expected: violated
property: no_panic
