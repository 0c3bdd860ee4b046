# An owner is deleted with the policy Orphan, and its dependent stays, also if the garbage collector crashes.
system: control-plane
options: {cluster: orphaning}
expected: holds
refines: [ownership]
distinct:
  - {size: {}, states: 37, since: 1.34}
