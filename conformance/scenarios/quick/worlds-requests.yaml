# Random updates, deletions, bindings and evictions of one object interrupt each other within the API server.
system: worlds
size: {worlds: 50}
options: {family: requests}
expected: holds
distinct:
  - {size: {worlds: 50}, states: 51, since: 1.34}
