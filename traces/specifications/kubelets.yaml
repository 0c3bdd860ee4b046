recordings:
  - files: &log audit/slices.log.gz
    actions: [create, bind, delete, remove_unbound, confirm, observe, run, stop]
guards:
  create.new_pod:
    says: A pod is created again with the UID of the removed one.
    file: *log
    changes: [{line: 26, copy_after: 27, replace: {'"555"': '"560"'}}]
  create.name_is_free:
    says: A second pod is created under a name that is taken.
    file: *log
    changes:
      - {line: 11, copy_after: 11, set: {responseObject.metadata.uid: other, responseObject.metadata.resourceVersion: "512"},
         end: true}
  bind.exists:
    says: A pod is bound after its removal.
    file: *log
    changes:
      - line: 16
        copy_after: 27
        replace: {"T12:21:39": "T12:22:09", '"b"': '"c"', /b/: /c/,
                  d4879851-6b07-45db-8eeb-b035ea8fdb4c: 75bdc5b9-bb0e-4c98-abeb-8064740fe7e7}
  bind.not_bound:
    says: A pod is bound twice.
    file: *log
    changes: [{line: 12, copy_after: 14, replace: {"T12:21:36": "T12:21:38"}, end: true}]
  confirm.deleting:
    says: A kubelet removes a pod that nobody has deleted.
    file: *log
    changes:
      - {line: 21, drop: true}
      - {line: 23,
         unset: [responseObject.metadata.deletionTimestamp, responseObject.metadata.deletionGracePeriodSeconds,
         responseObject.metadata.generation]}
  confirm.containers_have_stopped:
    says: A kubelet removes a pod that it has just reported as running.
    file: *log
    changes:
      - lines: [23, 25]
        where: {objectRef.resource: pods}
        set:
          responseObject.status: {phase: Running, conditions: [{type: Ready, status: "True"}],
             containerStatuses: [{name: web, state: {running: {startedAt: "2026-12-30T12:21:39Z"}}}]}
  observe.bound:
    says: A kubelet runs a pod that is bound to no node.
    file: *log
    changes:
      - {line: 12, drop: true}
      - {lines: [13, 19], where: {objectRef.name: a}, unset: [responseObject.spec.nodeName]}
  delete.exists:
    says: A deletion with a grace period marks a pod after its removal.
    file: *log
    changes: [{line: 21, copy_after: 25, replace: {'"536"': '"550"', "T12:21:44": "T12:21:50"}, end: true}]
  remove_unbound.exists:
    says: A pod without a node is removed twice.
    file: *log
    changes: [{line: 27, copy_after: 27, replace: {'"559"': '"563"', "T12:21:56": "T12:21:59"}}]
unseen:
  - names: [reboot]
    because: >-
      It is not recorded. A real kubelet reports a reboot by a new bootID, but the recordings have the kubelets of the reference,
      which never change theirs.
  - names: [restart, observe.exists, "run.*"]
    because: No log shows what a kubelet remembers, or a container that runs without its pod.
  - names: [remove_unbound.not_bound]
    because: To remove a bound pod at once is a forced deletion, which a hypothesis excludes.
  - names: [force_delete, remove_misreported, remove_late]
    because: Hypotheses exclude these removals, and no log shows whether the containers of a removed pod still run.
