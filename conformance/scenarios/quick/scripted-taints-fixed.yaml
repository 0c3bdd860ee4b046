# With its fix, the controller evicts only pods whose time is up, although its cache lags and its requests fail.
system: scripted
options: {script: taints, delays: true, errors: true, fixed: true}
expected: holds
distinct:
  - {size: {}, states: 104, since: 1.34}
