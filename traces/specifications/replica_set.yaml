recordings:
  - files: audit/replicas.log.gz
    actions: [create, apply_creation, delete_surplus, apply_deletion]
    environment: [scale_up, scale_down, evict]
  - files: audit/two-leaders-replicas.log.gz
    actions: [create, apply_creation, delete_surplus, apply_deletion]
  - files: audit/refused.log.gz
    environment: [reject, reject_deletion]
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
  create.new_pod:
    says: A pod is created again with the UID of the removed one.
    file: audit/replicas.log.gz
    environment: true
    changes:
      - {line: 16, copy_after: 33, replace: {'"382"': '"421"', "T12:12:51": "T12:13:19"}, end: true}
  evict.exists:
    says: A user deletes a pod after its removal.
    file: audit/replicas.log.gz
    environment: true
    changes:
      - {line: 26, copy_after: 33, replace: {'"413"': '"421"', "T12:13:08": "T12:13:19"},
         set: {user.username: admin, userAgent: kubectl}, end: true}
unseen:
  - names: [done, enqueue, expire, time_out, relist, "observe*", "*.queued", create.counts_own_pods, delete_surplus.sees_pod]
    because: No log shows the cache, the queue or the expectations of a controller.
  - names: [start, stop, create.leads, delete_surplus.leads]
    because: A write does not say since when its sender has led. It is explained as that of a leader which has just started.
  - names: ["*.requested"]
    because: An event of an audit log is a request together with its effect on one object, so the guard is true by its form.
