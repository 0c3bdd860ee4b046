recordings:
  - files: audit/recreation.log.gz
    cache_lag: 10
    actions: [grow]
    environment: [shrink, observe, create, delete, rearrange]
guards:
  grow.below_surge:
    says: A Deployment of one replica with the strategy Recreate gets a ReplicaSet of two.
    file: audit/recreation.log.gz
    changes:
      - {line: 4, set: {requestObject.spec.replicas: 2, responseObject.spec.replicas: 2}, end: true}
  grow.pod_is_gone:
    says: The new ReplicaSet is created while the old pod still terminates.
    file: audit/recreation.log.gz
    changes:
      - {line: 27, drop: true}
  create.too_few_pods:
    says: A ReplicaSet without replicas gets a pod.
    file: audit/recreation.log.gz
    environment: true
    changes:
      - {line: 4, set: {requestObject.spec.replicas: 0, responseObject.spec.replicas: 0}}
      - {line: 7, end: true}
  create.place_is_free:
    says: A ReplicaSet of one replica gets a second pod.
    file: audit/recreation.log.gz
    environment: true
    changes:
      - {lines: [41, 43], drop: true}
      - {line: 44, end: true}
  create.new_pod:
    says: A pod that runs is created again with its UID.
    file: audit/recreation.log.gz
    environment: true
    changes:
      - {line: 7, copy_after: 19, replace: {'"1161"': '"1173"', "T12:18:49": "T12:18:59"}, end: true}
unseen:
  - names: ["rearrange.*"]
    because: A size is only a number. Which pod stands for which slot is bookkeeping of the proof.
  - names: [grow.reduction_is_observed]
    because: No log shows the size that the controller of a ReplicaSet has in its cache.
  - names: ["miss_*"]
    because: No log shows what a controller has overlooked. A write is checked in the state that its sender may have had.
