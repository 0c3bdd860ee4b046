# Nodes join and leave at random in a cluster that has four ranges of pod addresses.
system: worlds
size: {worlds: 15}
options: {family: ranges}
expected: holds
distinct:
  - {size: {worlds: 15}, states: 16, since: 1.34}
