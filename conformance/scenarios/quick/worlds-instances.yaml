# Nodes join and fail, while their instances start, stop and vanish at random.
system: worlds
size: {worlds: 25}
options: {family: instances}
expected: holds
distinct:
  - {size: {worlds: 25}, states: 26, since: 1.34}
