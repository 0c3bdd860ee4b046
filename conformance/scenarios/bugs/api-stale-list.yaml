# A list that should be consistent misses a write through another server.
system: control-plane
options: {cluster: read-your-writes}
bugs: [any_progress_counts_as_newest]
expected: violated
property: lists_are_newest
distinct:
  - {size: {}, states: 4, release: 1.36}
bug:
  effect: a consistent list misses an acknowledged write
  refused_by: {api: list_consistent.is_consistent}
