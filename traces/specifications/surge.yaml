recordings:
  - files: audit/rollout.log.gz
    actions: [observe_deployment, observe, grow, resize]
    environment: [roll_over, scale, shrink, observe_size, create_pod, remove_pod, become_available, fail, report]
  - files: audit/two-leaders-rollout.log.gz
    actions: [observe_deployment, observe, grow, resize]
guards:
  grow.all_sizes_are_counted:
    says: A Deployment of two replicas with a surge of 1 gets a ReplicaSet of four.
    file: audit/rollout.log.gz
    changes:
      - {line: 4, set: {requestObject.spec.replicas: 4, responseObject.spec.replicas: 4}, end: true}
  create_pod.too_few_pods:
    says: A ReplicaSet of one replica gets a second pod.
    file: audit/rollout.log.gz
    environment: true
    changes:
      - {line: 4, set: {requestObject.spec.replicas: 1, responseObject.spec.replicas: 1}}
      - {line: 10, end: true}
unseen:
  - names: [finish, catch_up, resync, deliver, deliver_deployment, "*.syncs", grow.own_write_is_observed]
    because: No log shows the cache or the queue of a controller.
  - names: [grow.is_latest_and_too_small, shrink.is_old_or_too_large]
    because: The guard binds a controller that has observed the latest Deployment. No log says when it has.
  - names: [start, stop, "*.runs", "*.leads"]
    because: A write does not say since when its sender has led. It is explained as that of a leader which has just started.
  - names: [reject, time_out, "resize.*", "*.new_request", grow.is_larger]
    because: A write is explained as a request for just that change, which arrives at once.
  - names: [become_available.is_active]
    because: No write is this step. It is derived from pods that are active.
  - names: [scale.is_valid]
    because: An API server rejects negative numbers.
