# A quarter of one pod is taken for a whole one, so a rolling update starts by deleting the only pod.
system: control-plane
options: {cluster: rolling-update}
bugs: [unavailable_rounded_up]
expected: violated
property: enough_are_available
distinct:
  - {size: {}, states: 30, release: 1.36}
bug:
  effect: a rolling update deletes the only available pod
  refused_by: {availability: shrink.more_than_needed}
