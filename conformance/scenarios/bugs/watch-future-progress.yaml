# A watch of a future revision gets a progress notification for an earlier one: a client that resumes after it receives events
# that it did not request.
system: watch
size: {start: 4, progress: 1}
options: {notifications: true}
bugs: [future_watch_taken_for_past]
expected: violated
property: from_start_revision
distinct:
  - {size: {}, states: 15}
bug:
  effect: a watch is sent a revision from before its start
