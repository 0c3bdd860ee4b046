# A learner is promoted, or replaces a voter in a joint change, with a compaction and a crash.
system: raft-nodes
node: tikv-raft
size: {members: 3, learners: 1, terms: 2, changes: 2, crashes: 1, compactions: 1, messages: 3}
options: {elected: true, promote: true, replace: true}
leaves_out: [next_index_above_match_index]
expected: holds
