# A Deployment with random limits gets a second template before its first rollout is complete, and is edited meanwhile.
system: worlds
size: {worlds: 30}
options: {family: deployment}
expected: holds
refines: [surge, availability, rolling_update]
distinct:
  - {size: {worlds: 30}, states: 31, since: 1.34}
