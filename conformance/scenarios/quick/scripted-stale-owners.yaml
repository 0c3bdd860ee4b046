# ReplicaSets are deleted or replaced while their watch lags, and orphans appear that they select. None of these is adopted.
system: scripted
options: {script: stale-owners}
expected: holds
distinct:
  - {size: {}, states: 18, since: 1.34}
