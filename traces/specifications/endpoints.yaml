recordings:
  - files: &log audit/slices.log.gz
    actions: &actions [start, change_pods, change_service, observe_pods, observe_service, sync, publish, withdraw, apply]
  - files: audit/two-leaders-slices.log.gz
    actions: *actions
guards:
  publish.has_selector:
    says: A Service of the type ExternalName gets endpoints.
    file: *log
    changes:
      - {line: 9, set: {responseObject.spec.type: ExternalName}}
      - {lines: [20, 24], where: {objectRef.resource: endpointslices}, drop: true}
  publish.is_selected:
    says: A pod becomes an endpoint of a Service that has never selected it.
    file: *log
    changes: [{line: 9, set: {responseObject.spec.selector.app: db}}]
  publish.has_not_ended:
    says: A pod becomes an endpoint although it had ended when it got its address.
    file: *log
    changes: [{line: 13, set: {responseObject.status.phase: Failed}}, {line: 19, set: {responseObject.status.phase: Failed}}]
  withdraw.has_selector:
    says: The endpoints of a Service that never had a selector are removed.
    file: *log
    changes:
      - {line: 9, unset: [responseObject.spec.selector]}
      - {lines: [14, 18], where: {objectRef.resource: endpointslices}, set: {user.username: admin, userAgent: kubectl}}
      - {lines: [22, 24], where: {objectRef.resource: endpointslices}, drop: true}
  withdraw.is_surplus:
    says: A ready pod that is still selected loses its endpoint.
    file: *log
    changes: [{line: 19, drop: true}]
unseen:
  - names: ["change_*.is_later", "observe_*.never_goes_back", "observe_*.was_stored"]
    because: No log shows a cache, so only states that were written, in their order, are tried for it.
  - names: [enqueue, give_up, time_out, "miss_*", observe_node, observe_slice, deliver_slice, discard, "*.has_own_writes", publish.has_node, publish.is_no_duplicate]
    because: No log shows the queue, the tracker, or the cached slices and nodes of a controller.
  - names: [stop, "start.*", "*.leads"]
    because: A write does not say since when its sender has led. It is explained as that of a leader which has just started.
  - names: [reject, "*.new_write", apply.requested]
    because: Only applied writes are read, and an event of an audit log is a request together with its effect.
