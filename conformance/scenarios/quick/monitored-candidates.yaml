# Candidates of the control plane, with an API server that is slow and fails.
system: monitored
size: {seeds: 20, steps: 400}
options: {subject: candidates}
expected: holds
distinct:
  - {size: {}, states: 21}
