# Clocks run at different rates: that of a member runs up to twice as fast as real time, or stops.
system: lease
size: {clock_ratio: 2, ticks: 2, keepalives: 1}
options: {slow_clocks: true}
expected: holds
refines: [lease]
distinct:
  - {size: {}, states: 33355}
