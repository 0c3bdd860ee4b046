recordings:
  - files: audit/rollout.log.gz
    actions: [shrink]
    environment: [become_available, fail, delete]
guards:
  shrink.more_than_needed:
    says: The old ReplicaSet is scaled down before any new pod is ready, although no pod may be unavailable.
    file: audit/rollout.log.gz
    changes:
      - {line: 31, drop: true}
      - {line: 35, drop: true}
      - {lines: [38, 71], drop: true}
      - {line: 72, end: true}
  delete.was_reduced:
    says: A ReplicaSet deletes an available pod although its size is not reduced.
    file: audit/rollout.log.gz
    environment: true
    changes:
      - {line: 37, drop: true}
      - {line: 40, end: true}
unseen:
  - names: ["miss_*", count_reported, keep_unavailable, "keep_unavailable.*"]
    because: No log shows what a controller has overlooked. A write is checked in the state that its sender may have had.
