# The only voter commits before it has written, applies and acknowledges; a crash loses the entry.
system: raft
size: {members: 1, terms: 2, proposals: 2, crashes: 1}
options: {apply_while_writing: true, client: true}
bugs: [single_voter_commits_before_write]
expected: violated
property: acknowledged_writes_survive
distinct:
  - {size: {}, states: 37}
bug:
  effect: an acknowledged entry is lost
  refused_by: {membership: acknowledge.entry_written}
