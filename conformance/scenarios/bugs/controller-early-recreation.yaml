# A Deployment with the strategy Recreate starts its new pods beside old ones that are slow to end.
system: scripted
options: {script: recreation}
bugs: [old_pods_not_awaited]
expected: violated
property: recreated_after_the_end
distinct:
  - {size: {}, states: 9, release: 1.36}
bug:
  effect: a Deployment with the strategy Recreate gives its new ReplicaSet replicas beside old pods
  refused_by: {rolling_update: grow.pod_is_gone}
