# Two watches share a stream with capacity for one response, with transactions, deletions and other keys.
system: watch
size: {watches: 2, breaks: 1, progress: 1}
options: {mixed: true}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 1845}
