# Each controller of endpoints observes one of its own writes late, in the script endpoints.
system: scripted
options: {script: endpoints, lags: true}
expected: holds
refines: [endpoints]
distinct:
  - {size: {}, states: 209, since: 1.34}
