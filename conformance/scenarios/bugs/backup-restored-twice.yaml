# The same backup is restored again with the same bump: it ends at the same revision, although more was written meanwhile.
system: backup
size: {writes: 3, restores: 2, bump: 4}
expected: violated
property: revision_never_falls
distinct:
  - {size: {}, states: 219}
bug:
  effect: the revision of the store falls
  reference: "found here"
  control: {restores: 1}
  refused_by: {backup: restore.bump_exceeds_lost}
