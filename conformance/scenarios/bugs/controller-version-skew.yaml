# Control-plane nodes are upgraded one by one, and a new controller manager is leader while API servers are old.
system: control-plane
options: {cluster: rolling-upgrade}
expected: violated
property: no_version_skew
distinct:
  - {size: {}, states: 10, release: 1.36}
bug:
  effect: the leading controller manager is newer than an API server
  reference: KEP-4355
  control: {cluster: servers-first}
