# Progress notifications, both requested and periodic.
system: watch
size: {watches: 2, breaks: 1, progress: 2}
options: {notifications: true}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 6955}
