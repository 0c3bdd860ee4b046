# Pods count only after minReadySeconds. No pod more may exist, and the percentage of unavailable ones is less than a pod.
system: scripted
options: {script: slow-rollout}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 73, release: 1.34}
  - {size: {}, states: 79, since: 1.36}
