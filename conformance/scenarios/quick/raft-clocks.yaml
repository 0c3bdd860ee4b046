# Three members whose clocks tick together. One restarts, a link is cut, or the leader is isolated, at each tick of a period.
system: raft-clocks
expected: holds
refines: [lease_reads]
distinct:
  - {size: {}, states: 110}
