# Any member compacts its log, requests fail, and a member crashes.
system: raft-nodes
node: hashicorp-raft
size: {members: 3, terms: 2, proposals: 1, heartbeats: 1, compactions: 2, crashes: 1, messages: 3}
options: {elected: true}
node_options: {followers_compact: true, failing_requests: true}
expected: holds
