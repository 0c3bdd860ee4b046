# A pod is evicted, as its claim has the same name as one of another namespace.
system: control-plane
options: {cluster: claim-of-another}
bugs: [claims_of_others_freed]
expected: violated
property: evicted_for_a_reason
distinct:
  - {size: {}, states: 11, release: 1.36}
bug:
  effect: a pod is preempted for a volume claim that it does not use
