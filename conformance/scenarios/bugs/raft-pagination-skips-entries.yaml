# Of two committed entries a page holds one, and the other counts as applied, too.
system: raft
size: {members: 3, terms: 1, proposals: 3, apply_bytes: 1, messages: 4}
options: {client: true, elected: true}
bugs: [pagination_skips_entries]
expected: violated
property: applied_in_order
distinct:
  - {size: {}, states: 1398}
bug:
  effect: a member skips a committed entry
