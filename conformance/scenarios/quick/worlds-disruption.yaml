# Pods in random states are evicted under a budget with a random selector and limit.
system: worlds
size: {worlds: 50}
options: {family: disruption}
expected: holds
refines: [disruption]
distinct:
  - {size: {worlds: 50}, states: 51, since: 1.34}
