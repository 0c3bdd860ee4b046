# A deleted pod keeps its name until its containers have stopped, and then another one gets it.
system: control-plane
options: {cluster: ended-pod}
expected: holds
refines: [api, admission, kubelets]
distinct:
  - {size: {}, states: 469, since: 1.34}
