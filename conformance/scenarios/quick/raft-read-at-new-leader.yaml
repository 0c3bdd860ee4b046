# A read reaches a new leader before it knows what its predecessor has committed. Entries are applied one at a time.
system: raft
size: {members: 2, terms: 2, proposals: 1, reads: 1, apply_bytes: 1, candidates: 1, messages: 3}
options: {elected: true}
expected: holds
refines: [reads]
distinct:
  - {size: {}, states: 2087}
