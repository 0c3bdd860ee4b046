# A follower of Raft writes slowly, while three leaders overwrite and restore its entries.
system: slow-follower
size: {appends: 3}
expected: holds
distinct:
  - {size: {}, states: 541}
