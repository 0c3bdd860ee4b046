# The revision is bumped, but not marked as compacted: a client that has observed lost writes continues, and keeps them.
system: backup
size: {writes: 3, bump: 4}
options: {mark_compacted: false}
expected: violated
leaves_out: [watchers_are_told]
property: watchers_believe_what_is_there
distinct:
  - {size: {}, states: 422}
bug:
  effect: a client keeps data that the restore has discarded
  reference: "kubernetes#118501"
  control: {mark_compacted: true}
  refused_by: {backup: compact_revision}
