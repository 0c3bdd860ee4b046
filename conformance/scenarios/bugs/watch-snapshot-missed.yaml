# A watch continues after a snapshot as if nothing had happened, and misses the changes that the snapshot contains.
system: watch
size: {members: 2, snapshots: 1}
bugs: [synced_after_snapshot]
expected: violated
property: reliable
distinct:
  - {size: {}, states: 241}
bug:
  effect: a watch skips an event
  refused_by: {watch: synced}
