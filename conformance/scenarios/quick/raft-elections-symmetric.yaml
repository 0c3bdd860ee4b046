# Three members campaign in two terms. States that differ only in the members' ids are searched once.
system: raft
size: {members: 3, terms: 2, messages: 4}
options: {symmetry: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 21832}
