# Progress is requested repeatedly on a stream of which a compaction may cancel one watch or both: it is reported in the end.
system: watch
size: {watches: 2, proposals: 2, compactions: 1}
options: {any_progress: true, delivery: true}
expected: holds
refines: [watch]
distinct:
  - {size: {}, states: 416}
