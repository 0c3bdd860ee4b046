# One owner orphans its dependents. Another is deleted in the foreground, and waits for a dependent with a finalizer.
system: scripted
options: {script: propagation, races: true, delays: true, crashes: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 385, since: 1.34}
