recordings:
  - files: audit/placement.log.gz
    actions: [read, request, bind, delete]
guards:
  request.fits:
    says: A pod that requests three processors is bound to a node that has two left.
    file: audit/placement.log.gz
    changes:
      - {line: 13, replace: {'"cpu":"2"': '"cpu":"3"'}}
      - {lines: [15, 17], drop: true}
      - {line: 18, end: true}
  bind.not_bound:
    says: A pod is bound twice.
    file: audit/placement.log.gz
    changes: [{line: 11, copy_after: 12, replace: {"T12:16:10": "T12:16:12"}, end: true}]
unseen:
  - names: [bind.was_sent]
    because: A log has only the requests that were sent.
  - names: [observe_deletion]
    because: No log shows the cache of a scheduler.
  - names: [request.names_version, bind.resource_version]
    because: This is the proposal itself. The bindings of the release name no version of a node's load.
