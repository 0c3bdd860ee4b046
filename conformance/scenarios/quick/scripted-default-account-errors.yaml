# The token controller keeps the Secret of an account that it has not observed, even if its request for that account fails.
system: scripted
options: {script: default-account, errors: true}
expected: holds
refines: [accounts]
distinct:
  - {size: {}, states: 133, since: 1.34}
