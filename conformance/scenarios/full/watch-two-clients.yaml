# Two clients, at the same member or at different ones, of which one crashes.
system: watch
size: {members: 2, clients: 2, crashes: 1, breaks: 1, proposals: 2}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 152028}
