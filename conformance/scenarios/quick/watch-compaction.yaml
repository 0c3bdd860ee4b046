# Two members that compact at different times; a stream breaks, and its client resumes at any of them.
system: watch
size: {members: 2, compactions: 1, breaks: 1}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 9992}
  - {size: {members: 1}, states: 1134}
