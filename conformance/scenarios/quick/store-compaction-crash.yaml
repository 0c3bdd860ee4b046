# Two members, of which one crashes.
system: store
size: {members: 2, proposals: 3, compactions: 1, crashes: 1}
expected: holds
refines: [mvcc]
distinct:
  - {size: {}, states: 49072}
  - {size: {proposals: 2}, states: 4932}
