# tools/raft_runs.py has recorded go.etcd.io/raft v3.7.0. Replayed recordings have no edits, so the guards are open.
# So is `ask`, which is a step of the client.
recordings:
  - files: raft/reads-quorum.ndjson.gz
    replayed: true
    actions: [update_term, become_leader, advance_commit, tell_commit, learn_commit, restart, receive_read, send_heartbeat,
              receive_heartbeat, confirm_read, serve_read]
  # There is only one term, so this does not show that a lease ends in time (exclusive_read_lease).
  - files: raft/reads-lease.ndjson.gz
    replayed: true
    actions: [read_by_lease]
  # Writes take no time, so the voter commits an entry when it is elected, and the stale read of v3.7.0 cannot occur.
  - files: raft/reads-alone.ndjson.gz
    replayed: true
    actions: [answer_alone]
