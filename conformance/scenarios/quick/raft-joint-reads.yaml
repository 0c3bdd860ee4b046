# Two reads in a joint membership, whose incoming half is the leader alone.
system: raft
size: {members: 3, leaving: 2, terms: 1, reads: 2, messages: 4}
options: {elected: true}
expected: holds
refines: [reads]
distinct:
  - {size: {}, states: 1007}
