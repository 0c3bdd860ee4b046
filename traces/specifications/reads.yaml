# tools/raft_runs.py has recorded go.etcd.io/raft v3.7.0.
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
  - files: raft/reads-learner.ndjson.gz
    replayed: true
guards:
  become_leader.quorum_of_votes:
    says: A candidate of term 13 wins by a vote of term 6.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 123, set: {received.body.term: 6}}
  become_leader.behind_entry_0:
    says: A single voter is candidate and then leader of term 0, so the entry that is in every log counts as its own.
    file: raft/reads-alone.ndjson.gz
    changes:
      - {line: 3, set: {before.node.raft.state: StateCandidate, after.node.raft.term: 0}}
  advance_commit.entry_of_own_term:
    says: The leader of term 13 raises its commit index to an entry of term 4.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 124, set: {before.node.raft.log.committed: 1, before.node.raft.log.applied: 1}}
  tell_commit.is_leader:
    says: A candidate sends a heartbeat.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 72, set: {sent.0.body.type: MsgHeartbeat}}
  tell_commit.committed:
    says: A leader with commit index 1 sends commit index 2.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 150, set: {sent.1.body.commit: 2}}
  learn_commit.told:
    says: A follower that is sent commit index 1 adopts 2.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 78, set: {after.node.raft.log.committed: 2}}
  restart.not_above:
    says: A restart raises the commit index.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 67, set: {after.node.raft.log.committed: 2}}
  receive_read.commit_index:
    says: A leader with commit index 2 records index 3 for a read.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 152, set: {after.node.raft.read_only.pending.0.index: 3}}
  receive_read.committed_in_own_term:
    says: The leader of term 4 records an index for a read while it has committed only an entry of term 1.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - line: 152
        set:
          after.node.raft.log.committed: 1
          after.node.raft.log.applied: 1
          after.node.raft.read_only.pending.0.index: 1
          sent: []
  send_heartbeat.given_number:
    says: A heartbeat has number 2, and the leader has given only number 1.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 153, set: {sent.0.body.context: "\x02"}}
  receive_heartbeat.sent:
    says: A follower confirms number 1 in response to a heartbeat without a number.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 77, set: {sent.0.body.context: "\x01"}}
  confirm_read.quorum_of_answers:
    says: A leader confirms a read upon the response to a heartbeat without a number.
    file: raft/reads-quorum.ndjson.gz
    changes:
      - {line: 158, set: {received.body.context: "", after.node.raft.read_only.acks: [[3, 1]]}}
  read_by_lease.committed_in_own_term:
    says: A leader that has committed nothing returns index 0 by its lease.
    file: raft/reads-lease.ndjson.gz
    changes:
      - {line: 118, set: {held.node.raft.log.committed: 0, held.node.raft.log.applied: 0, sent.0.body.index: 0}}
  answer_alone.committed_in_own_term:
    says: A single voter serves a read in term 7 while its last committed entry is of term 6.
    file: raft/reads-alone.ndjson.gz
    changes:
      - {line: 20, set: {held.node.raft.log.committed: 6, held.node.raft.log.applied: 6, sent.0.body.index: 6}}
  answer_alone.single_voter:
    says: A learner that takes itself for the leader returns an index without asking the only voter.
    file: raft/reads-learner.ndjson.gz
    changes:
      - {line: 113, set: {held.node.raft.state: StateLeader, sent.0.body.type: MsgReadIndexResp, sent.0.body.index: 1}}
  serve_read.answered:
    says: A follower serves read 1 with the index that was returned for read 2.
    file: raft/reads-lease.ndjson.gz
    changes:
      - {line: 56, set: {sent.0.body.read: 1}}
  serve_read.applied:
    says: A follower with commit index 1 serves a read at index 2.
    file: raft/reads-lease.ndjson.gz
    changes:
      - {line: 56, set: {sent.0.body.index: 2}}
  serve_read.applied_enough:
    says: A follower serves a read at index 0, although index 1 was returned.
    file: raft/reads-lease.ndjson.gz
    changes:
      - {line: 56, set: {sent.0.body.index: 0}}
unseen:
  - names: [become_leader.no_other_leader, become_leader.behind_commitments, advance_commit.before_newer_leaders,
            read_by_lease.lease_holds]
    because: They read history variables, which no member has.
  - names: ["*.in_term", read_by_lease.commit_index, answer_alone.commit_index, confirm_read.pending]
    because: They only pick an argument, which the mapping reads from the state of the member.
  - names: [advance_commit.is_leader, confirm_read.is_leader, read_by_lease.is_leader, answer_alone.is_leader,
            receive_read.new_number]
    because: The mapping selects the action by this condition.
  - names: [receive_read.is_leader]
    because: Only a leader knows the entries of its own term, so `committed_in_own_term` rejects another member, too.
  - names: [send_heartbeat.is_leader]
    because: Each heartbeat has a commit index, so `tell_commit.is_leader` rejects it, too.
  - names: [read_by_lease.asked, answer_alone.asked]
    because: The mapping takes the read from a request that the member has received.
  - names: [receive_read.asked]
    because: A pending read that nobody has asked for is also rejected when the leader's state is compared.
  - names: [ask]
    because: It is a step of the application, which chooses the id of a read. The library only copies that id.
