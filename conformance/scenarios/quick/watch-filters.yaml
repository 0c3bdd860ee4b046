# Watches without deletions, and capacity for two responses.
system: watch
size: {watches: 2, breaks: 1, room: 2, proposals: 4}
options: {mixed: true, filters: true}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 1097}
