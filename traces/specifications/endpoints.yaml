recordings:
  - files: &log audit/slices.log.gz
    actions: [change_pods, change_service, observe_pods, observe_service, sync, publish, withdraw]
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
  - names: ["change_*.is_later", "observe_*.never_goes_back", "observe_*.was_written"]
    because: No log shows a cache, so only states that were written, in their order, are tried for it.
