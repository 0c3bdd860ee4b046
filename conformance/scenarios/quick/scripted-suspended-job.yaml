# A Job loses a pod that takes time to end, is narrowed, suspended and resumed, and then passes its deadline.
system: scripted
options: {script: suspended-job, delays: true}
expected: holds
distinct:
  - {size: {}, states: 236, since: 1.34}
