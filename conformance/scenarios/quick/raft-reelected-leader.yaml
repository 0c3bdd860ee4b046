# The first leader is elected again, and gets responses from its earlier term. Either of two members crashes.
system: raft
size: {members: 2, terms: 3, proposals: 1, crashes: 1, messages: 3}
options: {elected: true}
expected: holds
refines: [raft]
distinct:
  - {size: {}, states: 6573}
