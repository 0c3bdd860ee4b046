# A StatefulSet waits for the deletion of a claim, and nothing queues it afterwards.
system: scripted
options: {script: stale-claim}
refines: [stateful_set]
forbid: [stateful_set.pods_converge]
expected: violated
property: stateful_set.pods_converge
distinct:
  - {size: {}, states: 20, release: 1.36}
bug:
  effect: a StatefulSet can lack a pod forever
  reference: findings/statefulset-missing-pod.md
  control: {fixed: true}
  refused_by: {stateful_set: finish.nothing_to_do}
