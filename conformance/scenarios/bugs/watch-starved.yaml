# A watch on a full stream, which a compaction has overtaken, continues after it instead of being canceled.
system: watch
size: {compactions: 1, proposals: 4}
bugs: [starved_watch_taken_for_synced]
expected: violated
property: reliable
distinct:
  - {size: {}, states: 1393}
bug:
  effect: a watch skips an event
  refused_by: {watch: sync_nothing.not_compacted}
