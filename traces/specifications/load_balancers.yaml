recordings:
  - files: &log audit/clouded.log.gz
    actions: [change_nodes, change_service, observe_service, start_ensure, complete_ensure, delete_balancer]
  - files: audit/backends.log.gz
    environment: [update_backends, fail]
guards:
  start_ensure.is_wanted:
    says: A Service of another class gets a load balancer.
    file: *log
    changes: [{lines: [9, 13], set: {responseObject.spec.loadBalancerClass: example.com/other}}]
  delete_balancer.is_unwanted:
    says: The controller releases a Service that still wants its load balancer.
    file: *log
    changes:
      - {line: 12, drop: true}
      - {line: 13, unset: [responseObject.metadata.deletionTimestamp, responseObject.metadata.deletionGracePeriodSeconds]}
      - {line: 14, drop: true}
unseen:
  - names: [complete_ensure.is_awaited, delete_balancer.worker_is_free]
    because: No log of Kubernetes shows when the cloud applies a call.
  - names: ["*.cached_nodes"]
    because: It allows any nodes while the cache lacks a change, and no log shows when the cache has caught up.
  - names: [update_backends.no_call_in_flight]
    because: The guard stands for a hypothesis that the release does not meet. A run that breaks it is outside the claim.
  - names: [observe_nodes, restart, observe_service.has_event]
    because: They change only the queues and the caches of the controller.
