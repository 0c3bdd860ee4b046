recordings:
  - files: audit/budget.log.gz
    actions: [observe, allow]
    environment: [become_healthy, fail, keep, withdraw, read, evict, delete]
guards:
  allow.is_healthy:
    says: A budget that needs one of two healthy pods allows two disruptions.
    file: audit/budget.log.gz
    changes:
      - {line: 8, replace: {'"disruptionsAllowed":1': '"disruptionsAllowed":2'}, end: true}
  evict.is_allowed:
    says: A pod is evicted although its budget allows no disruption.
    file: audit/budget.log.gz
    environment: true
    changes:
      - {line: 8, replace: {'"disruptionsAllowed":1': '"disruptionsAllowed":0'}}
      - {line: 12, end: true}
  delete.was_counted:
    says: An eviction deletes a healthy pod without taking an allowance.
    file: audit/budget.log.gz
    environment: true
    changes:
      - {line: 8, replace: {'"disruptionsAllowed":1': '"disruptionsAllowed":0'}}
      - {lines: [9, 11], drop: true}
      - {line: 12, replace: {'"name":"a"': '"name":"b"', /pods/a/: /pods/b/}, end: true}
unseen:
  - names: ["keep.*", allow.beyond_the_needed, allow.is_spare, allow.needed_are_healthy]
    because: A status has only numbers. Which pod stands for which of them is bookkeeping of the proof.
  - names: [allow.health_is_observed, allow.is_not_disrupted]
    because: The guard stands for a hypothesis that the release does not meet. A run that breaks it is outside the claim.
  - names: [evict.compare_and_swap]
    because: The guard is that of every update, which `api` has. A log has no other trace of what the server has read.
