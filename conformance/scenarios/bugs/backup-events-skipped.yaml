# A client that has observed lost writes resumes after them, and never receives the writes that have replaced them.
system: backup
size: {writes: 3}
expected: violated
leaves_out: [revision_never_falls, revisions_never_repeat, watchers_are_told, watchers_know_nothing_lost, watchers_believe_what_is_there]
property: watchers_skip_nothing
distinct:
  - {size: {}, states: 878}
bug:
  effect: a watch misses a write
  reference: "kubernetes#107457, etcd#14303"
  control: {bump: 4}
  refused_by: {backup: restore.bump_exceeds_lost}
