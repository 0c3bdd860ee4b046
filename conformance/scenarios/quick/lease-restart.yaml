# A leader crashes, and applies its uncommitted entries again; clients that waited for a response get none.
system: lease
size: {members: 1, crashes: 1, keepalives: 1}
options: {recovery: true}
expected: holds
refines: [lease]
distinct:
  - {size: {}, states: 18947}
