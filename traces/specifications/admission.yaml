recordings:
  - files: &log audit/admitted.log.gz
    actions: [admit, read_record, reserve, write, delete, release, terminate, observe, drain, remove]
guards:
  admit.namespace_is_active:
    says: A pod is created in a namespace whose deletionTimestamp is two minutes old.
    file: *log
    changes:
      - {line: 13, set: {responseObject.metadata.deletionTimestamp: "2026-12-30T12:18:30Z"},
         replace: {'"388"': '"359"', "T12:20:30.": "T12:20:15."}, move_after: 4}
      - {line: 10, end: true}
  reserve.is_free: &twice
    says: Two Services get the same address.
    file: *log
    changes: [{line: 10, replace: {10.96.0.22: 10.96.0.21, '"377"': '"374"'}, end: true}]
  reserve.resource_version: *twice
  release.nobody_holds: *twice
  write.address_is_reserved: *twice
  write.quota_is_charged:
    says: A quota of one pod admits a second.
    file: *log
    changes:
      - {where: {objectRef.resource: resourcequotas}, replace: {'"hard":{"pods":"2"}': '"hard":{"pods":"1"}'}}
      - {line: 8, end: true}
  remove.is_empty:
    says: The namespace controller finalizes a namespace without deleting its Services.
    file: *log
    changes:
      - {line: 16, drop: true}
      - {line: 19, copy_after: 20, replace: {"T12:20:36.": "T12:20:46."}}
unseen:
  - names: [miss_quota]
    because: No log shows which quotas an API server has cached.
  - names: [fail, admit.new_object, "*.pending", observe.terminating, "drain.*", remove.drained]
    because: No log shows which requests a server has admitted and not yet written, or what it has observed.
