recordings:
  - files: &objects audit/objects.log.gz
    actions: [read, send_creation, send_update, send_binding, send_removal, deliver, apply, acknowledge, request_read,
              confirm_read, serve_read]
  - files: &ranges audit/ranges.log.gz
    actions: [send_removal]
  - files: &overtaken audit/overtaken.log.gz
    actions: [send_overtaken_removal]
guards:
  send_update.resource_version:
    says: An update is accepted with an outdated resourceVersion.
    file: *objects
    changes: [{line: 7, set: {requestObject.metadata.resourceVersion: "256"}, end: true}]
  send_update.keeps_node:
    says: A patch moves a pod to another node.
    file: *objects
    changes: [{line: 26, set: {responseObject.spec.nodeName: near}}]
  send_update.keeps_uid:
    says: An update changes the UID.
    file: *objects
    changes: [{line: 6, set: {responseObject.metadata.uid: other}, end: true}]
  send_binding.not_bound:
    says: A pod is bound although it was created with a node.
    file: *objects
    changes: [{line: 23, replace: {"T12:19:5": "T12:19:4"}, set: {responseObject.spec.nodeName: far}}]
  send_removal.resource_version:
    says: A deletion is accepted with an outdated resourceVersion.
    file: *objects
    changes: [{line: 14, set: {requestObject.preconditions.resourceVersion: "256"}, end: true}]
  send_removal.no_finalizer_remains:
    says: A deletion removes an object that has always had a finalizer.
    file: *objects
    changes: [{line: 15, set: {responseObject.metadata.finalizers: [example.com/keep]}}]
  apply.compare_succeeds:
    says: A second object is created under a name that is taken.
    file: *objects
    changes:
      - {line: 4, copy_after: 4, set: {responseObject.metadata.uid: other, responseObject.metadata.resourceVersion: "257"},
         end: true}
  apply.next_revision:
    says: A new object gets the resourceVersion of another.
    file: *objects
    changes: [{line: 4, replace: {'"256"': '"251"'}, end: true}]
  serve_read.is_current:
    says: A GET returns a version that was replaced nine seconds before.
    file: *objects
    changes: [{line: 9, replace: {'"268"': '"263"', '"4"': '"3"'}, end: true}]
  send_binding.resource_version:
    says: A binding is accepted with a resourceVersion from before the creation of its pod.
    file: *objects
    changes: [{line: 24, set: {requestObject.metadata.resourceVersion: "318"}, end: true}]
  send_removal.keeps_uid:
    says: A deletion removes another object than the one that has the name.
    file: *ranges
    changes: [{line: 15, replace: {'"278"': '"276"'}, set: {responseObject.metadata.uid: other}, end: true}]
  send_overtaken_removal.no_finalizer_remains:
    says: A deletion that a patch overtakes removes an object that has always had a finalizer.
    file: *overtaken
    changes: [{line: 4, set: {responseObject.metadata.finalizers: [example.com/first]}}]
  send_overtaken_removal.resource_version:
    says: A deletion is accepted although a patch has overtaken the resourceVersion that it names.
    file: *overtaken
    changes: [{line: 6, replace: {'"265"': '"261"'}, set: {requestObject: {preconditions: {resourceVersion: "254"}}}}]
  send_overtaken_removal.keeps_uid:
    says: A deletion that a patch overtakes removes another object than the one that has the name.
    file: *overtaken
    changes: [{line: 6, replace: {'"265"': '"261"'}, set: {responseObject.metadata.uid: other}}]
  send_creation.resource_version:
    says: A creation is accepted although its object has a resourceVersion.
    file: *objects
    changes: [{line: 4, set: {requestObject.metadata.resourceVersion: "251"}, end: true}]
unseen:
  - names: [reject, install_snapshot, "deliver.*", apply.is_transaction, apply.only_once, apply.in_order, apply.committed,
            acknowledge.was_applied, "request_read.*", "confirm_read.*", serve_read.confirmed]
    because: An audit log shows neither the members of etcd nor their logs. The specifications raft and mvcc have those.
  - names: [read.was_put, "*.compares_what_was_read", send_overtaken_removal.was_decided]
    because: No log shows which version an API server has read.
  - names: [send_creation.creates, send_update.updates, send_binding.binds, "*.removes"]
    because: They say which kind of request an action sends, and the kind selects the action.
  - names: [send_creation.unique_uids]
    because: The guard stands for a hypothesis, so a run that breaks it is outside the claim. `api` rejects a UID that is reused.
  - names: [crash]
    because: It changes only what a server has read.
  - names: [send_binding.keeps_uid]
    because: The response to a binding has no object, so no log shows what it has written.
