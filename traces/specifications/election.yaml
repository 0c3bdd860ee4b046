# tools/audit_logs/election.py has recorded three schedulers of Kubernetes 1.34.3.
recordings:
  - files: [&log audit/election.log.gz]
    actions: [time_passes, lease_get, elector_try, lease_update, elector_acquired, elector_renewed, elector_retry, elector_lose,
              elector_stop, elector_release, lease_release, elector_work_returned]
  # tools/audit_logs/pause.py has paused a leader, which then writes a pod. The translation infers the pause from that write.
  - files: audit/pause.log.gz
    outside: true
    actions: [process_pause, work_write]
  # tools/audit_logs/candidates.py has recorded the elector of an API server, which starts again after its release.
  - files: audit/restart.log.gz
    actions: [elector_start]
guards:
  elector_try.free_or_own_or_expired:
    says: A standby takes the Lease two seconds after its renewal.
    file: *log
    changes:
      - {line: 4, replace: {scheduler-1: scheduler-2}, end: true}
  lease_update.resource_version:
    says: A renewal replaces another version than the one that it names.
    file: *log
    changes:
      - {line: 4, replace: {'"254"': '"251"'}, end: true}
  elector_release.own_record:
    says: Another process releases the Lease.
    file: *log
    changes:
      - {line: 9, set: {user.username: other, sourceIPs: [192.0.2.1]}, end: true}
  lease_release.resource_version:
    says: A release replaces another version than the one that it names.
    file: *log
    changes:
      - {line: 9, replace: {'"289"': '"285"'}, end: true}
unseen:
  - names: [resource_write]
    because: No release has fencing tokens.
  - names: [elector_retaken, elector_recovered]
    because: A log does not tell these from a renewal or an acquisition.
  - names: ["*.newer_version"]
    because: The writes of a Lease are ordered by their versions.
  - names: ["*.*"]
    because: It is about the state or the timers of an elector, which no log shows. `kubeproof conform elector` observes them.
