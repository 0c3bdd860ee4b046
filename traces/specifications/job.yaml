recordings:
  - files: audit/tasks.log.gz
    actions: [observe_pod, observe_status, create, list_success, untrack, count, finish]
    environment: [succeed, fail]
guards:
  create.below_parallelism:
    says: A Job with a parallelism of 1 gets a second pod.
    file: audit/tasks.log.gz
    changes:
      - {line: 3, replace: {'"parallelism":2': '"parallelism":1'}}
      - {line: 5, end: true}
  create.active_pods_are_counted:
    says: A Job with one completion gets a second pod while the first is active.
    file: audit/tasks.log.gz
    changes:
      - {line: 3, replace: {'"completions":3': '"completions":1'}}
      - {line: 5, end: true}
  create.successes_are_counted:
    says: A Job with two completions gets a third pod after one has succeeded.
    file: audit/tasks.log.gz
    changes:
      - {replace: {'"completions":3': '"completions":2'}}
      - {line: 9, end: true}
  succeed.is_active:
    says: A pod succeeds after it has failed.
    file: audit/tasks.log.gz
    environment: true
    changes:
      - {line: 7, set: {responseObject.status.phase: Failed}}
      - {line: 8, end: true}
  list_success.has_succeeded:
    says: A failed pod is listed as a success.
    file: audit/tasks.log.gz
    changes:
      - {line: 8, replace: {Succeeded: Failed}}
      - {line: 10, end: true}
  untrack.has_ended:
    says: A pending pod loses its finalizer.
    file: audit/tasks.log.gz
    changes:
      - {lines: [8, 10], drop: true}
      - {line: 11, replace: {Succeeded: Pending}, end: true}
  untrack.is_listed:
    says: A pod that has succeeded loses its finalizer before the Job lists it.
    file: audit/tasks.log.gz
    changes:
      - {line: 10, drop: true}
      - {line: 11, end: true}
  count.is_untracked:
    says: A success is counted while its pod has the finalizer.
    file: audit/tasks.log.gz
    changes:
      - {line: 11, drop: true}
      - {line: 12, end: true}
  finish.enough_successes:
    says: A Job with four completions is complete after three.
    file: audit/tasks.log.gz
    changes:
      - {replace: {'"completions":3': '"completions":4'}}
  create.new_pod:
    says: A pod is created twice with one UID.
    file: audit/tasks.log.gz
    environment: true
    changes:
      - {line: 4, copy_after: 6, replace: {'"470"': '"475"', "T12:13:31": "T12:13:41"}, end: true}
unseen:
  - names: [create.pods_are_observed, create.status_is_observed, list_success.is_tracked, count.pod_is_observed]
    because: The guard stands for a hypothesis about caches that the release does not meet. A run that breaks it is outside the claim.
  - names: [count.is_listed]
    because: The status has only the number of counted pods. A number that grows without a listed pod is no step at all.
