# Two reads at any members, one of which does not know that it is deposed. A message arrives twice.
system: raft
size: {members: 3, terms: 2, reads: 2, duplicates: 1, candidates: 1, messages: 3}
options: {elected: true, opening: diverged}
expected: holds
refines: [reads]
distinct:
  - {size: {}, states: 3610}
