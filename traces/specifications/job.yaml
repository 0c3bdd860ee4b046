recordings:
  - files: audit/tasks.log.gz
    actions: [observe_pod, observe_status, create, apply_creation, list_success, apply_status, confirm, untrack, apply_patch, count,
              finish]
    environment: [succeed, fail]
  - files: audit/two-leaders-tasks.log.gz
    actions: [create, delete_surplus, abandon, evict]
  - files: audit/two-leaders-count.log.gz
    actions: [list_success, count]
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
  delete_surplus.too_many_pods:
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
  list_success.is_tracked:
    says: The leader that has removed the finalizer of a pod lists that pod again.
    file: audit/two-leaders-count.log.gz
    changes:
      - {lines: [1, 4], drop: true}
      - {replace: {127.0.0.2: 127.0.0.3}}
      - {line: 17, drop: true}
      - {line: 20, replace: {"40:28.": "40:38."}, end: true}  # no write is in flight at the end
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
  - names: [create.pods_are_observed, create.status_is_observed, succeed.is_not_deleted, abandon.knows_job,
            finish.one_outcome_per_pod]
    because: The guard stands for a hypothesis that the release does not meet. A run that breaks it is outside the claim.
  - names: [expire, time_out, "deliver_*"]
    because: No log shows the cache or the expectations of a controller.
  - names: [start, stop, "*.leads"]
    because: A write does not say since when its sender has led. It is explained as that of a leader.
  - names: ["reject_*", apply_deletion, "*.requested", confirm.was_listed]
    because: Each stored write is explained by itself, as a request with its effect and its response. A deletion may be anybody's.
  - names: [untrack.has_ended, delete_surplus.sees_pod, abandon.is_left_over, list_success.is_not_listed, fail.is_active,
            evict.exists]
    because: The guard decides which of several actions explains a write.
  - names: [give_up]
    because: It has no guard, since the specification lets a Job fail at any time.
  - names: [count.is_listed]
    because: The status has only the number of counted pods. A number that grows without a listed pod is no step at all.
