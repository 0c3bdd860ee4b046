recordings:
  - files: audit/replicas.log.gz
    actions: [create, apply_creation, delete_surplus, apply_deletion]
    environment: [scale_up, scale_down, evict]
guards:
  create.too_few_pods:
    says: A ReplicaSet of one replica gets a second pod.
    file: audit/replicas.log.gz
    changes:
      - {line: 3, set: {requestObject.spec.replicas: 1, responseObject.spec.replicas: 1}}
      - {line: 6, end: true}
  delete_surplus.too_many_pods:
    says: A ReplicaSet of three replicas loses one of its two pods to its controller.
    file: audit/replicas.log.gz
    changes:
      - {where: {responseObject.kind: ReplicaSet}, set: {requestObject.spec.replicas: 3, responseObject.spec.replicas: 3}}
      - {line: 33, replace: {"13:09.": "13:19."}}  # no write is in flight at the end
unseen:
  - names: [done, enqueue, expire, "observe*", "*.queued", delete_surplus.sees_pod]
    because: No log shows the cache, the queue or the expectations of a controller.
  - names: [start, stop, create.leads]
    because: A write does not say since when its sender has led. It is explained as that of a leader which has just started.
  - names: ["*.requested"]
    because: An event of an audit log is a request together with its effect on one object, so the guard is true by its form.
