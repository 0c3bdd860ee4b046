# A single member grants a lease, writes checkpoints of its remaining time, renews it, and lets it expire.
system: lease
size: {members: 1, terms: 1, ticks: 2, keepalives: 1}
options: {recovery: true, checkpoints: true}
expected: holds
refines: [lease]
distinct:
  - {size: {}, states: 419}
