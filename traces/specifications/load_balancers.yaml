recordings:
  - files: &log audit/clouded.log.gz
    actions: [change_nodes, change_service, observe_service, start_ensure, complete_ensure, delete_balancer, complete_deletion]
  - files: audit/backends.log.gz
    environment: [update_backends, complete_update, fail]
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
  - names: ["complete_*.*", fail.requested, "*.new_call", delete_balancer.worker_is_free, time_out]
    because: No log of Kubernetes shows when the cloud applies a call.
  - names: ["*.cached_nodes"]
    because: No log of Kubernetes shows the nodes of a call.
  - names: ["*.no_call_in_flight"]
    because: The guard stands for a hypothesis that the release does not meet. A run that breaks it is outside the claim.
  - names: [observe_nodes, restart, stop, enqueue, overlook_service, overlook_nodes, "observe_service.*", "*.leads"]
    because: They are only about the processes of the controller, their queues and their caches.
