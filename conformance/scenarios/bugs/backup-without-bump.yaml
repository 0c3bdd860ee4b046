# The revision starts again from that of the backup.
system: backup
size: {writes: 3}
expected: violated
property: revision_never_falls
distinct:
  - {size: {}, states: 80}
bug:
  effect: the revision of the store falls
  reference: "etcd#16028"
  control: {bump: 4}
  refused_by: {backup: restore.bump_exceeds_lost}
