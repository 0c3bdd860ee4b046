# Two keepalives in flight concurrently, at either leader.
system: lease
size: {keepalives: 2, ticks: 3}
expected: holds
refines: [lease]
distinct:
  - {size: {}, states: 253120}
