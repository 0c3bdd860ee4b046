# The backup of an empty store: a bump counts from 0, although the revision is 1.
system: backup
size: {writes: 3, bump: 5}
options: {saves_empty: true}
expected: violated
property: watchers_are_told
distinct:
  - {size: {}, states: 877}
bug:
  effect: a watch continues across a restore without an error
  reference: "found here"
  control: {bump: 6}
  refused_by: {backup: restore.bump_exceeds_lost}
