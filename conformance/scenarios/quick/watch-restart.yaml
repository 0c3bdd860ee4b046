# A member crashes with uncommitted writes, and its client resumes at either member, one of which may lag behind.
system: watch
size: {members: 2, crashes: 1}
options: {mixed: true}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 24221}
