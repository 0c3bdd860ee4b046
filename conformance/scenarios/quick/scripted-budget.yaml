# Four pods, of which two must stay, are evicted by two users concurrently, while one fails and recovers.
system: scripted
options: {script: budget, races: true, delays: true, crashes: true}
expected: holds
refines: [disruption]
distinct:
  - {size: {}, states: 359, since: 1.34}
