# Jobs end by rules about exit codes, by failed indexes, by a number of successes, or at their deadline.
system: scripted
options: {script: job-policies}
expected: holds
distinct:
  - {size: {}, states: 118, since: 1.34}
