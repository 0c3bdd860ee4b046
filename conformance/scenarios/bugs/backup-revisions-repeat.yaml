# Without a bump, writes after the restore have the revisions of the lost ones.
system: backup
size: {writes: 3}
expected: violated
leaves_out: [revision_never_falls]
property: revisions_never_repeat
distinct:
  - {size: {}, states: 206}
bug:
  effect: a second write gets the same revision
  reference: "etcd#16028"
  control: {bump: 4}
  refused_by: {backup: restore.bump_exceeds_lost}
