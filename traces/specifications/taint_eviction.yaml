recordings:
  - files: &log audit/lost-node.log.gz
    actions: [time_passes, report_ready, bind, mark_unready, taint, untaint, observe, evict]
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
  - names: [lose, restart, pause, resume, change_rate, taint.not_paused, time_passes.forwards]
    because: No log shows the timers of the controllers, or the state in which they find a zone.
