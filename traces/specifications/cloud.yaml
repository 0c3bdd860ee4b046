recordings:
  - files: &log audit/ranges.log.gz
    actions: [create_service, delete_service, register, delete_node_by_hand, assign_range, write_range]
  - files: &clouded audit/clouded.log.gz
    actions: [start, add_finalizer, request_balancer, create_balancer, delete_balancer, remove_finalizer, terminate, look_up, delete_node]
  - files: audit/refused.log.gz
    environment: [reject_range]
guards:
  add_finalizer.not_deleted:
    says: A Service that is being deleted gets the finalizer.
    file: *clouded
    changes:
      - {line: 9, set: {responseObject.metadata.finalizers: [example.com/keep]}}
      - {lines: [9, 11], set: {responseObject.metadata.deletionTimestamp: "2026-12-30T12:53:49Z"}}
  look_up.not_found: &ready
    says: The controller deletes a node that has always been ready.
    file: *clouded
    changes: [{lines: [22, 23], drop: true}]
  delete_node.instance_is_missing: *ready
  assign_range.range_is_free: &overlap
    says: Two nodes get the same range.
    file: *log
    changes: [{lines: [12, 13], replace: {10.244.1.0: 10.244.0.0}}]
  assign_range.range_is_observed: *overlap
  write_range.has_no_range:
    says: A node that has a range gets another.
    file: *log
    changes: [{line: 13, replace: {10.244.1.0: 10.244.7.0}}]
  request_balancer.has_finalizer:
    says: A Service that has never had the finalizer gets a load balancer.
    file: *clouded
    changes: [{line: 10, drop: true}, {line: 11, unset: [responseObject.metadata.finalizers]}, {lines: [12, 14], drop: true}]
  register.new_node:
    says: A node that had a range is created again with its UID.
    file: *log
    environment: true
    changes:
      - {line: 3, copy_after: 17, replace: {'"256"': '"290"', "T12:31:53": "T12:32:10"}, end: true}
  write_range.exists:
    says: A node gets its range after its removal.
    file: *log
    environment: true
    changes:
      - {line: 13, drop: true}
      - {line: 12, move_after: 17, replace: {'"267"': '"290"', "T12:31:56": "T12:32:10"}}
unseen:
  - names: [remove_finalizer_late, remove_service, report_missing, overlook_range, give_up]
    because: They are faults that a hypothesis excludes, and no write is explained by one.
  - names: [create_balancer.requested, lose_request, "delete_balancer.*", remove_finalizer.balancer_is_deleted, register.instance_exists]
    because: No log of Kubernetes shows when the cloud applies a call, or its state.
  - names: [stop, "start.*", "*.leads"]
    because: No log shows when a controller stops. The specification election has its Lease.
  - names: [observe_deletion, request_balancer.removal_is_observed, "*_range.requested", delete_node.uid_precondition]
    because: No log shows what the controller has cached, or its requests that have reached no server.
