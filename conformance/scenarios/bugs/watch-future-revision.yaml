# A watch of a future revision gets an earlier one after a snapshot.
system: watch
size: {members: 2, start: 4, snapshots: 1}
bugs: [future_watch_taken_for_past]
expected: violated
property: from_start_revision
distinct:
  - {size: {}, states: 190}
bug:
  effect: a watch is sent a revision from before its start
  refused_by: {watch: min_revision}
