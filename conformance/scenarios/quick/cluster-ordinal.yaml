# The pod of a StatefulSet fails and is replaced, and a delayed deletion leaves the new one alone.
system: control-plane
options: {cluster: failed-ordinal}
expected: holds
refines: [api, admission, ownership, stateful_set]
distinct:
  - {size: {}, states: 193}
