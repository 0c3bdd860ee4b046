# Four objects with random owners and finalizers are deleted in each way, replaced, or given to other owners.
system: worlds
size: {worlds: 80}
options: {family: collector}
expected: holds
refines: [ownership]
distinct:
  - {size: {worlds: 80}, states: 81, since: 1.34}
