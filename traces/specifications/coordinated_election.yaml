# The accepted writes of tests/conformance/systems/kubernetes/logs/coordinated/older_candidate, with another host name.
recordings:
  - files: &log audit/coordinated.log.gz
    actions: [start, release, renew, grant, prefer]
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
unseen:
  - names: [time_passes, stop, time_out, miss_ping, renew.runs, renew.not_expired, release.work_has_stopped]
    because: No log shows what a candidate does between its requests, or for how long the API server waits for it.
  - names: [renew.no_preferred_holder]
    because: A renewal in spite of it is one whose response was lost, as far as a log shows.
  - names: ["*.clock_is_close"]
    because: The guard stands for a hypothesis that the release does not meet. A run that breaks it is outside the claim.
