recordings:
  - files: audit/ordinals.log.gz
    actions: [observe, observe_spec, observe_claim, request_pod, create, condemn, delete, remove]
    environment: [scale_up, scale_down, update, evict, give_claim_to_pod, become_ready, become_unready, fail, collect_claim]
  - files: audit/two-leaders-ordinals.log.gz
    actions: [request_pod, create, condemn, delete]
guards:
  create.named_after_ordinal:
    says: A pod has the host name db-0, and another name.
    file: audit/ordinals.log.gz
    changes:
      - {line: 6, replace: {'"name":"db-0"': '"name":"db-first"'}, end: true}
  request_pod.is_missing:
    says: A StatefulSet without replicas gets a pod.
    file: audit/ordinals.log.gz
    changes:
      - {line: 3, set: {requestObject.spec.replicas: 0, responseObject.spec.replicas: 0}}
      - {line: 6, end: true}
  request_pod.has_ready_predecessor:
    says: A StatefulSet with two replicas gets its second pod while the first is not ready yet.
    file: audit/ordinals.log.gz
    changes:
      - {line: 3, set: {requestObject.spec.replicas: 2, responseObject.spec.replicas: 2}}
      - {line: 6, copy_after: 6, replace: {db-0: db-1, '"1361"': '"1362"', d421606a: e532717b}, end: true}
  condemn.has_failed_or_is_displaced:
    says: The controller deletes a wanted pod that runs, although the template is unchanged.
    file: audit/ordinals.log.gz
    changes:
      - {replace: {'"db:2"': '"db:1"'}}
      # A new generation or revision without a visible change would suggest a masked template.
      - {lines: [26, 67], replace: {'"revisionHistoryLimit":10': '"revisionHistoryLimit":9'}}
      - {line: 27, drop: true}
  create.name_is_free:
    says: A second pod is created under a name that is taken.
    file: audit/ordinals.log.gz
    environment: true
    changes:
      - {line: 6, copy_after: 6, replace: {'"1361"': '"1362"', d421606a: e532717b}, end: true}
  become_ready.exists:
    says: A pod becomes ready after its removal.
    file: audit/ordinals.log.gz
    environment: true
    changes:
      - {line: 10, copy_after: 20, replace: {'"1367"': '"1411"', "T12:19:58": "T12:20:23"}, end: true}
unseen:
  - names: [request_pod.new_pod]
    because: >-
      It reads a history variable, and a log is checked without those. `api` and `kubelets` reject a pod with the UID of a removed one.
  - names: [finish, enqueue, time_out, "deliver_*", "*.syncs", request_pod.claim_is_not_stale]
    because: No log shows the cache or the queue of a controller.
  - names: [start, stop, "*.leads"]
    because: A write does not say since when its sender has led. It is explained as that of a leader which has just started.
  - names: ["*.requested", delete.name, remove.is_terminating]
    because: An event of an audit log is a request together with its effect on one object, so the guard is true by its form.
  - names: [reject_creation, lose_request, delete_again]
    because: Each write is checked by itself, so no other request is in flight, and one that fails changes nothing.
  - names: [request_pod.has_cached_template]
    because: A pod with another template is explained as one that an update has made outdated at once.
  - names: [delete.uid_precondition]
    because: The release deletes by name, so no request says which pod was meant. The hypothesis `deletions_by_uid` is unmet.
  - names: [give_claim_to_pod.is_surplus, collect_claim.pod_is_removed]
    because: These steps say when a claim counts as stale. No field records that, so it is derived by these guards.
  - names: [force_delete]
    because: It is not recorded. The recordings remove only pods that are terminating or that the controller deletes.
