# A former leader whose watch of pods lags counts an evicted pod as healthy, and allows one more eviction.
# A leader that exits instead of resuming prevents that.
system: failover
options: {workload: disruption-budget, fault: pause}
forbid: [exceeded_budget]
expected: violated
property: exceeded_budget
bug: {control: {fault: crash}}
distinct:
  - {size: {}, states: 403, release: 1.34}
  - {size: {}, states: 402, since: 1.36}
