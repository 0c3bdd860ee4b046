# tools/raft_runs.py has recorded go.etcd.io/raft v3.7.0. Replayed recordings have no edits, so the guards are open.
recordings:
  - files: raft/membership-simple.ndjson.gz
    replayed: true
    actions: [campaign, request_votes, update_term, grant_vote, send_vote, become_leader, step_down, propose, propose_simple,
              send_append, receive_append, acknowledge, advance_commit, apply, write, restart]
  - files: raft/membership-joint.ndjson.gz
    replayed: true
    actions: [propose_joint, propose_leave]
  # The member with slow writes never campaigns. If it does, `request_votes.written` rejects the release (durable_log).
  - files: raft/membership-slow.ndjson.gz
    replayed: true
    actions: [hand_over, end_write, store_vote]
unseen:
  - names: ["*.justification", become_leader.witness, become_leader.top]
    because: They only choose values for the history variables of the proof, which no member has.
