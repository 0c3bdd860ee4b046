# The accepted writes of tests/conformance/systems/kubernetes/logs/coordinated/older_candidate, with another host name.
recordings:
  - files: &log audit/coordinated.log.gz
    actions: [start, release, renew, grant, prefer]
  # tools/audit_logs/candidates.py has recorded three schedulers with their LeaseCandidates.
  - files: &candidates audit/candidates.log.gz
    actions: [read, renew_unanswered, miss_ping, acknowledge]
guards:
  grant.is_free:
    says: The API server grants a Lease to another candidate two seconds before it expires.
    file: *log
    changes: [{line: 12, replace: {"16:54.": "16:52."}, end: true}]
  grant.other_holder:
    says: The API server grants an expired Lease to its holder again.
    file: *log
    changes: [{line: 12, replace: {92165c7b-9337-45b0-b1d6-8032e08516d4: 4aa1ece6-90d1-4900-baeb-c412bbc301f0}, end: true}]
  prefer.other_holder:
    says: The API server prefers the holder to itself.
    file: *log
    changes: [{line: 9, replace: {450add11-4e94-48b0-a086-d521686985b4: 4aa1ece6-90d1-4900-baeb-c412bbc301f0}, end: true}]
  renew.is_holder: &usurped
    says: A candidate writes itself into the Lease.
    file: *log
    changes: [{line: 4, replace: {4aa1ece6: 5bb2fdf7}, end: true}]
  renew_unanswered.is_holder: *usurped
  grant.is_best:
    says: The API server grants the Lease to the paused candidate, which has not responded to its ping.
    file: *candidates
    changes:
      - {line: 76, replace: &silent {127638f1-2e93-482f-ae83-dc97baad9c65: 802f1d5e-889f-4986-b628-8a62b997b180}}
      - {lines: [77, 85], drop: true}
      - {line: 86, end: true}
  prefer.is_best:
    says: The API server prefers the paused candidate, which has not responded to its ping.
    file: *candidates
    changes: [{lines: [53, 72], where: {objectRef.resource: leases}, replace: *silent}]
  release.own_record:
    says: Another process releases the Lease.
    file: *candidates
    changes: [{line: 73, set: {user.username: other, sourceIPs: [192.0.2.1]}, end: true}]
unseen:
  - names: [time_passes, stop, time_out, renew.runs, renew.not_expired, release.work_has_stopped]
    because: No log shows what a candidate does between its requests.
  - names: [acknowledge.runs]
    because: The response is all that shows that its sender runs.
  - names: [renew.no_preferred_holder]
    because: A renewal in spite of it is one whose response was lost, as far as a log shows.
  - names: ["*.clock_is_close"]
    because: The guard stands for a hypothesis that the release does not meet. A run that breaks it is outside the claim.
  - names: [release_stale]
    because: It breaks a hypothesis. A run that has it is outside the claim.
