# An owner is deleted, perhaps while no garbage collector runs, and its dependent goes, too.
system: control-plane
options: {cluster: late-collector}
expected: holds
refines: [ownership]
distinct:
  - {size: {}, states: 21, since: 1.34}
