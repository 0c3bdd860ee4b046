recordings:
  - files: &log audit/lost-node.log.gz
    actions: [time_passes, report_ready, bind, mark_unready, taint, untaint, observe, evict, restart, apply_taint, apply_eviction]
  - files: audit/two-leaders-evictions.log.gz
    actions: [evict, apply_eviction, delete]
guards:
  evict.is_scheduled:
    says: A pod is evicted although it tolerates the taint without a limit.
    file: *log
    changes: [{where: {responseObject.kind: Pod}, set: {responseObject.spec.tolerations: [{operator: Exists}]}}]
  evict.toleration_has_ended:
    says: A pod that tolerates the taint for a minute is evicted after ten seconds.
    file: *log
    changes: [{where: {responseObject.kind: Pod}, replace: {'"tolerationSeconds":10': '"tolerationSeconds":60'}}]
unseen:
  - names: [lose, pause, resume, change_rate, taint.not_paused, time_passes.forwards]
    because: No log shows the timers of the controllers, or the state in which they find a zone.
  - names: ["deliver_*", overlook, abandon, time_out, "reject_*"]
    because: No log shows the cache of a controller, or what it makes of a failed request.
  - names: [taint.is_unready]
    because: Each taint NoExecute counts like that of a lost node, also one that a user gives to a ready node.
  - names: [stop, "restart.*", "*.leads"]
    because: A write does not say since when its sender has led. It is explained as that of a leader which has just started.
  - names: ["bind.*", "apply_eviction.*", apply_taint.requested, evict.new_attempt]
    because: An event of an audit log is a request together with its effect on one object, so the guard is true by its form.
