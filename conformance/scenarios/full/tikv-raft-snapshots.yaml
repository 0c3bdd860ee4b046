# Any member compacts its log. One writes asynchronously, crashes, and campaigns.
system: raft-nodes
node: tikv-raft
size: {members: 3, terms: 2, proposals: 1, heartbeats: 1, compactions: 1, crashes: 1, fragile: 1, drops: 1, slow_writes: 1, candidates: 1, messages: 2}
options: {elected: true, report_snapshots: true}
node_options: {followers_compact: true}
leaves_out: [next_index_above_match_index]
expected: holds
