# A watch that a compaction has canceled prevents progress notifications of the other one on its stream.
system: watch
size: {watches: 2, proposals: 2, compactions: 1}
options: {any_progress: true}
bugs: [compacted_watch_blocks_progress]
expected: violated
property: progress_is_told
distinct:
  - {size: {}, states: 413}
bug:
  effect: a client can no longer get a progress notification
