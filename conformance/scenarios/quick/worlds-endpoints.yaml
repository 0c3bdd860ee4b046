# A Service of a random type selects some pods, which get random addresses, labels and states.
system: worlds
size: {worlds: 30}
options: {family: endpoints}
expected: holds
refines: [endpoints]
distinct:
  - {size: {worlds: 30}, states: 31, since: 1.34}
