# Two candidates replace a Lease without having read each other's update.
system: control-plane
options: {cluster: two-holders}
bugs: [version_never_required]
expected: violated
property: no_lost_update
distinct:
  - {size: {}, states: 5, release: 1.36}
bug:
  effect: an update overwrites another one that its writer has not read
  refused_by: {api: update_unconditionally.version_is_optional}
