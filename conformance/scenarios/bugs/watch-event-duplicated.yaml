# A transaction changes two keys, and a watch that is behind receives the first change twice.
system: watch
size: {proposals: 1}
options: {mixed: true}
bugs: [read_buffer_has_duplicates]
expected: violated
property: unique
distinct:
  - {size: {}, states: 10}
bug:
  effect: a watch receives an event twice
