# A Deployment is rolled back, and keeps the pods of the template that never became ready.
system: scripted
options: {script: stuck-rollout}
bugs: [unhealthy_pods_kept]
expected: violated
property: rollouts_complete
distinct:
  - {size: {}, states: 51, release: 1.36}
bug:
  effect: a rollback is stuck with pods that never become ready
  refused_by: {surge: finish.nothing_to_do}
