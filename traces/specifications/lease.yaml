recordings:
  - files: etcd/leases.ndjson.gz
    actions: [become_leader, promote, grant, apply_grant, revoke, apply_revoke, ask, ensure_leadership, renew, answer_not_found]
  - files: etcd/expiry.ndjson.gz
    actions: [time_passes, propose_expired, revoke_expired]
  # tools/etcd_runs.py has recorded etcd 3.6.14.
  - files: etcd/lock.ndjson.gz
    actions: [demote, take_lock]
guards:
  grant.new_lease:
    says: A lease that exists is granted again.
    file: etcd/leases.ndjson.gz
    changes:
      - {line: 3, unset: [err], set: {resp: {header: {revision: 1}, ID: 1, TTL: 100000}}, end: true}
  revoke.granted:
    says: A lease that was never granted is revoked.
    file: etcd/leases.ndjson.gz
    changes:
      - {line: 8, unset: [err], set: {resp: {header: {revision: 2}}}, end: true}
  revoke.not_revoked:
    says: A lease is revoked twice.
    file: etcd/leases.ndjson.gz
    changes:
      - {line: 10, unset: [err], set: {resp: {header: {revision: 3}}}, end: true}
  renew.has_lease:
    says: A revoked lease is renewed.
    file: etcd/leases.ndjson.gz
    changes:
      - {line: 11, set: {resp.TTL: 100000}, end: true}
  answer_not_found.has_no_lease:
    says: A keepalive misses a lease that exists.
    file: etcd/leases.ndjson.gz
    changes:
      - {line: 4, unset: [resp.TTL], end: true}
  propose_expired.expired:
    says: A lease of two seconds is gone after half a second.
    file: etcd/expiry.ndjson.gz
    changes:
      - {line: 11, unset: [args.resp.TTL], end: true}
  take_lock.is_free:
    says: A client gets a lock whose lease is alive.
    file: etcd/lock.ndjson.gz
    changes:
      - {line: 14, set: {args.resp: {header: {revision: 3}, succeeded: true, responses: [{response_put: {}}]}}, end: true}
unseen:
  - names: [take_lock.lives]
    because: The lease of each put is compared with those that exist, which rejects the same responses.
  - names: ["become_leader.*", "promote.*", "*.is_leader", "*.is_primary", "*.no_newer_leader", "*.leadership_is_ensured",
      ensure_leadership.quorum_confirms, revoke_expired.proposed_in_own_term]
    because: Any member forwards a request, and no response says which leader has served it. One is taken to be the only leader.
  - names: [forget, "apply_grant.*", "apply_revoke.*", "*.applied_grants", "*.applied_revocations"]
    because: No client sees when the leader applies an entry. An answer from an old state is rejected by has_lease or has_no_lease.
  - names: [checkpoint, clear_checkpoint, ensure_leadership.checkpoint_is_cleared, renew.no_checkpoint_meanwhile]
    because: Checkpoints are entries of the log that no client requests or sees.
  - names: [propose_expired.has_lease, revoke_expired.was_proposed, revoke_expired.granted, revoke_expired.not_revoked]
    because: A client sees only that a lease is gone, and not whether the leader tries to end it again.
  - names: [renew.not_expired]
    because: A clock may be as slow as it likes, so no real time shows that a lease has expired by it.
  - names: [ask.new_request, ensure_leadership.asked, ensure_leadership.once]
    because: A keepalive is recorded as one request with one response.
  - names: [stop_work]
    because: No request says when its client works.
