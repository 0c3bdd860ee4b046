# The revision that a synced watch has received is not recorded: after a snapshot it receives the events again.
system: watch
size: {members: 2, snapshots: 1}
bugs: [told_revision_not_noted]
expected: violated
property: unique
distinct:
  - {size: {}, states: 784}
bug:
  effect: a watch receives an event twice
  refused_by: {watch: min_revision}
