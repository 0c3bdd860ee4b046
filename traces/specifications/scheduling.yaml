recordings:
  - files: &log audit/placement.log.gz
    actions: [start, observe_node, assume, reject_pod, send_binding, bind, delete, add_node, relabel]
  - files: &slices audit/slices.log.gz
    actions: [bind]
  - files: audit/removed-node.log.gz
    actions: [delete_node]
  - files: audit/refused.log.gz
    environment: [reject_binding]
  - files: &two audit/two-leaders-placement.log.gz
    actions: [start, assume, bind]
guards:
  assume.not_excluded:
    says: A pod is bound to a node that has always had a taint which it does not tolerate.
    file: *two
    changes: [{where: {responseObject.kind: Node}, set: {responseObject.spec.taints: [{key: broken, effect: NoSchedule}]}}]
  assume.sees_node:
    says: A pod is bound to a node that has never existed.
    file: *slices
    changes: [{lines: [12, 19], where: {objectRef.name: a}, replace: {node-1: node-9}}]
  assume.fits:
    says: One scheduler binds two pods to a node that has room for one.
    file: *slices
    changes: [{where: {responseObject.kind: Node}, set: {responseObject.status.allocatable.pods: "1"}}]
  assume.not_repelled:
    says: A pod is bound beside one that it avoids.
    file: *log
    changes: [{line: 13, replace: {rival-of-b: first}}, {lines: [15, 17], drop: true}, {line: 18, end: true}]
  bind.not_bound:
    says: A pod is bound twice.
    file: *slices
    changes: [{line: 12, copy_after: 14, replace: {"T12:21:36": "T12:21:38"}, end: true}]
  bind.exists:
    says: A pod is bound after its removal.
    file: *slices
    changes:
      - line: 16
        copy_after: 27
        replace: {"T12:21:39": "T12:22:09", '"b"': '"c"', /b/: /c/,
                  d4879851-6b07-45db-8eeb-b035ea8fdb4c: 75bdc5b9-bb0e-4c98-abeb-8064740fe7e7}
unseen:
  - names: [stop, start.new_process, start.no_other_leader, assume.active, send_binding.active]
    because: No log shows when a scheduler stops. The specification election has its Lease.
  - names: [observe_node_deletion, park, enqueue, forget, observe_deletion, observe_unbound, assume.not_assumed,
     send_binding.assumed, observe_pod, observe_labels, assume.namespaces_are_known, start.watch_is_current, miss_deletion]
    because: No log shows the cache or the queue of a scheduler.
  - names: [reject_pod.fits_nowhere]
    because: The scheduler has further filters, and may have assumed pods that no log shows on any node.
  - names: [lose_binding, start.no_late_write, bind.requested, reject_binding.requested]
    because: A log has only the requests that have reached a server.
  - names: [time_out]
    because: No log shows whether a response has reached the scheduler.
  - names: [reject_binding.not_bound]
    because: Any failed binding is also a step of `lose_binding`, which has no guard. No log shows what the scheduler concludes.
