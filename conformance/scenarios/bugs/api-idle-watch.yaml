# The cache of a kind that never changes does not learn of new versions: after a restart its watches cannot resume.
system: control-plane
options: {cluster: idle-watch}
bugs: [progress_only_by_own_changes]
expected: violated
property: watch_goes_on
distinct:
  - {size: {}, states: 6, release: 1.36}
bug:
  effect: a watch cannot resume
