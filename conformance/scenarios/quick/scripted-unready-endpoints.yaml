# A Service starts to publish pods that are not ready. One of its pods fails, and then it selects others.
system: scripted
options: {script: unready-endpoints, delays: true, crashes: true}
expected: holds
refines: [endpoints]
distinct:
  - {size: {}, states: 159, since: 1.34}
