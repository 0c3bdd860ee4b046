# Progress notifications, both requested and periodic.
system: watch
size: {watches: 2, breaks: 1, progress: 2}
options: {notifications: true}
expected: holds
refines: [watch]
leaves_out: [watch.events_are_delivered]
distinct:
  - {size: {}, states: 6955}
