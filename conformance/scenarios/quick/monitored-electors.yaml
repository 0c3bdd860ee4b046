# Electors with random options and independent clocks, late responses, and a Lease that is deleted.
system: monitored
size: {seeds: 70, steps: 300}
options: {subject: electors}
expected: holds
distinct:
  - {size: {}, states: 71}
