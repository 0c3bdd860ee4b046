# The pod of a StatefulSet fails and is replaced, and a delayed deletion leaves the new one alone
# only with a fix that Kubernetes lacks.
system: control-plane
options: {cluster: failed-ordinal, fixes: deletes_with_uid}
expected: holds
refines: [api, admission, ownership, stateful_set]
distinct:
  - {size: {}, states: 822, release: 1.34}
  - {size: {}, states: 336, since: 1.36}
