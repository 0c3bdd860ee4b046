# The bump is larger by one than the lost writes: a client that knows the last revision resumes at the bumped one, which is not
# rejected.
system: backup
size: {writes: 3, bump: 3}
expected: violated
property: watchers_are_told
distinct:
  - {size: {}, states: 588}
bug:
  effect: a watch continues across a restore without an error
  reference: "etcd#16028"
  control: {bump: 4}
  refused_by: {backup: restore.bump_exceeds_lost}
