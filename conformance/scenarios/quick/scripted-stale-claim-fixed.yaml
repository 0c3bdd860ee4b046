# A StatefulSet controller that retries while a claim is stale gets its pods back. The release does not.
system: scripted
options: {script: stale-claim, fixed: true}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 25, since: 1.34}
