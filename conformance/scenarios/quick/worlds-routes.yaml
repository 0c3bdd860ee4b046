# Nodes come and go with random ranges, in a cloud that has random routes left and refuses some calls.
system: worlds
size: {worlds: 30}
options: {family: routes}
expected: holds
refines: [routes]
distinct:
  - {size: {worlds: 30}, states: 31, since: 1.34}
