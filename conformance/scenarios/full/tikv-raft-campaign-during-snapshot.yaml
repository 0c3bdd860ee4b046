# A member campaigns while its snapshot is written asynchronously, and panics.
system: raft-nodes
node: tikv-raft
size: {members: 3, terms: 2, proposals: 1, compactions: 1, drops: 1, slow_writes: 1, candidates: 1, messages: 2}
options: {elected: true}
node_options: {ticks_during_snapshot: true}
expected: violated
property: no_panic
