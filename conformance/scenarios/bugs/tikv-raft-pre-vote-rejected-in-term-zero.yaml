# A new member rejects the PreVote of one with a lower priority. The rejection has term 0, which the library refuses to send.
# No release has a fix. The control follows the maintainers' advice, and starts in term 1.
system: raft-nodes
node: tikv-raft
size: {members: 3, terms: 2, messages: 3}
options: {pre_vote: true}
node_options: {priorities: true, initial_term: 0}
expected: violated
property: no_panic
bug:
  effect: a member panics
  reference: "tikv/raft-rs#511"
  control: {node.initial_term: 1}
