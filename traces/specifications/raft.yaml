# tools/raft_trace has recorded go.etcd.io/raft v3.7.0.
recordings:
  - files: [&trace raft/three-nodes.ndjson.gz]
    actions: [campaign, update_term, grant_vote, become_leader, propose, acknowledge_own, send_append, receive_known_append,
              receive_new_append, acknowledge_committed, advance_commit, learn_commit, send_heartbeat, receive_heartbeat,
              send_snapshot, receive_known_snapshot, receive_new_snapshot, receive_old_snapshot, restart]
guards:
  advance_commit.quorum_of_acks:
    says: Node 1 commits an entry that only it has.
    file: *trace
    changes:
      - {line: 33, set: {event.state.commit: 2}, end: true}
  advance_commit.is_leader:
    says: Node 2 commits an entry as if it were leader.
    file: *trace
    changes:
      - {line: 81, set: {event.nid: "2", event.role: StateLeader}, end: true}
  advance_commit.entry_of_own_term:
    says: Node 2 commits an entry of an earlier term by counting.
    file: *trace
    changes:
      - {lines: [85, 88], drop: true}
      - {lines: [102, 135], replace: {'"commit":3': '"commit":2'}}
      - {line: 136, set: {event.state.commit: 3}, end: true}
  campaign.newer_term:
    says: Node 2 campaigns in its present term.
    file: *trace
    changes:
      - {line: 107, set: {event.state.term: 3}, end: true}
  update_term.newer_term:
    says: Node 3 returns to an earlier term.
    file: *trace
    changes:
      - {line: 114, set: {event.state.term: 2, event.state.vote: "1"}, end: true}
  update_term.term_begun:
    says: Node 2 follows a term in which nobody has campaigned.
    file: *trace
    changes:
      - {line: 17, set: {event.state.term: 3}, end: true}
  grant_vote.in_term:
    says: Node 2 votes in a term that it has not entered.
    file: *trace
    changes:
      - {line: 17, drop: true}
      - {line: 18, set: {event.state.term: 1}, end: true}
  grant_vote.requested:
    says: Node 2 votes for a node that has not asked.
    file: *trace
    changes:
      - {line: 18, set: {event.msg.to: "3"}, end: true}
  grant_vote.up_to_date:
    says: Node 2 votes for a shorter log.
    file: *trace
    changes:
      - {line: 104, set: {event.msg.reject: false}, end: true}
  grant_vote.voted_for_no_other:
    says: Node 3 votes for itself and for node 2 in one term.
    file: *trace
    changes:
      - {lines: [102, 106], drop: true}
      - {line: 114, drop: true}
      - {lines: [107, 115], replace: {'"term":4': '"term":3'}}
      - {line: 115, set: {event.state.vote: "3"}, end: true}
  become_leader.is_candidate:
    says: Node 1 becomes leader twice.
    file: *trace
    changes:
      - {line: 24, copy_after: 24, end: true}
  become_leader.quorum_of_votes:
    says: Node 1 becomes leader with its own vote.
    file: *trace
    changes:
      - {lines: [16, 23], drop: true}
      - {line: 24, end: true}
  propose.is_leader:
    says: Node 2 appends an entry as if it were leader.
    file: *trace
    changes:
      - {line: 70, set: {event.nid: "2"}}
      - {line: 74, copy_after: 70, set: {event.nid: "2"}, end: true}
  acknowledge_own.is_leader:
    says: A follower acknowledges an entry to itself.
    file: *trace
    changes:
      - {line: 35, set: {event.msg.to: "2"}, end: true}
  acknowledge_own.in_term:
    says: The former leader acknowledges an entry in its old term.
    file: *trace
    changes:
      - {line: 90, copy_after: 147, set: {event.state.term: 4, event.state.vote: "0", event.role: StateFollower}, end: true}
  acknowledge_own.has_entry:
    says: Node 1 acknowledges an entry that it lacks.
    file: *trace
    changes:
      - {line: 26, set: {event.msg.index: 3}, end: true}
  send_append.is_leader:
    says: A follower sends an append.
    file: *trace
    changes:
      - {line: 73, copy_after: 78, set: {event.nid: "2", event.msg.from: "2", event.role: StateFollower}, end: true}
  send_append.in_term:
    says: The former leader sends an append in its old term.
    file: *trace
    changes:
      - {line: 91, copy_after: 147, set: {event.msg.commit: 2, event.state.term: 4, event.state.vote: "0", event.role: StateFollower}, end: true}
  send_append.previous:
    says: An append names the wrong term for its previous entry.
    file: *trace
    changes:
      - {line: 72, set: {event.msg.logTerm: 1}, end: true}
  send_append.commit:
    says: An append has a commit index that the leader has not reached.
    file: *trace
    changes:
      - {line: 27, set: {event.msg.commit: 2}, end: true}
  receive_known_append.in_term:
    says: Node 2 accepts an append of an earlier term.
    file: *trace
    changes:
      - {line: 86, copy_after: 104, set: {event.state.term: 3, event.state.vote: "0", event.state.commit: 3}, end: true}
      - {line: 85, copy_after: 103, set: {event.state.term: 3, event.state.vote: "0", event.state.commit: 3}}
      - {line: 104, drop: true}
  receive_known_append.previous_matches:
    says: Node 3 accepts an append whose previous entry it lacks.
    file: *trace
    changes:
      - {line: 199, set: {event.msg.reject: false, event.msg.logTerm: 0}, end: true}
  receive_new_append.in_term:
    says: Node 2 appends an entry from the leader of an earlier term.
    file: *trace
    changes:
      - {line: 78, copy_after: 104, set: {event.log: 4, event.msg.index: 4, event.state.term: 3, event.state.vote: "0", event.state.commit: 3}, end: true}
      - {line: 85, copy_after: 103, set: {event.msg.entries: 1, event.state.term: 3, event.state.vote: "0", event.state.commit: 3}}
      - {line: 104, drop: true}
  receive_new_append.previous_matches:
    says: Node 3 appends an entry and leaves a hole before it.
    file: *trace
    changes:
      - {line: 127, set: {event.msg.reject: false, event.msg.logTerm: 0, event.msg.index: 4, event.log: 4}, end: true}
  acknowledge_committed.in_term:
    says: Node 2 acknowledges its commit index in an earlier term.
    file: *trace
    changes:
      - {line: 86, copy_after: 104, set: {event.state.term: 3, event.state.vote: "0", event.state.commit: 3}, end: true}
      - {line: 77, copy_after: 103, set: {event.log: 3, event.state.term: 3, event.state.vote: "0", event.state.commit: 3}}
      - {line: 104, drop: true}
  acknowledge_committed.committed:
    says: Node 3 acknowledges more than it has committed.
    file: *trace
    changes:
      - {line: 67, set: {event.msg.index: 3}, end: true}
  learn_commit.leader_committed:
    says: Node 2 commits an entry before the leader.
    file: *trace
    changes:
      - {line: 35, set: {event.state.commit: 2}, end: true}
  learn_commit.within_message:
    says: Node 1 commits an entry after those that the append has matched.
    file: *trace
    changes:
      - {line: 155, set: {event.msg.entries: 0}}
      - {line: 157, set: {event.msg.entries: 0}}
      - {line: 158, set: {event.msg.index: 3}, end: true}
  send_heartbeat.is_leader:
    says: A follower sends a heartbeat.
    file: *trace
    changes:
      - {line: 56, set: {event.nid: "2", event.msg.from: "2", event.role: StateFollower}, end: true}
  send_heartbeat.in_term:
    says: The former leader sends a heartbeat in its old term.
    file: *trace
    changes:
      - {line: 55, copy_after: 147, set: {event.state.commit: 3, event.log: 4, event.state.term: 4, event.state.vote: "0", event.role: StateFollower}, end: true}
  send_heartbeat.commit:
    says: A heartbeat has a commit index that the leader has not reached.
    file: *trace
    changes:
      - {line: 55, copy_after: 80, set: {event.log: 3, event.msg.commit: 3}, end: true}
  send_heartbeat.within_match:
    says: A heartbeat commits an entry that its receiver has not acknowledged.
    file: *trace
    changes:
      - {line: 143, set: {event.msg.commit: 4}, end: true}
  receive_heartbeat.addressed:
    says: Node 3 commits by the heartbeat for node 2.
    file: *trace
    changes:
      - {line: 60, set: {event.msg.to: "2"}}
      - {line: 61, end: true}
  receive_heartbeat.in_term:
    says: A candidate commits by a heartbeat of an earlier term.
    file: *trace
    changes:
      - {line: 96, copy_after: 59, set: {event.state.commit: 1}}
      - {lines: [60, 61], set: {event.state.term: 3, event.state.vote: "3"}}
      - {line: 61, end: true}
  receive_heartbeat.leader_committed:
    says: Node 2 commits more than the heartbeat allows.
    file: *trace
    changes:
      - {line: 59, copy_after: 79, set: {event.state.commit: 3, event.log: 3}, end: true}
      - {line: 58, copy_after: 78, set: {event.log: 3}}
      - {line: 79, drop: true}
  send_snapshot.is_leader:
    says: A follower sends a snapshot.
    file: *trace
    changes:
      - {line: 202, set: {event.nid: "1", event.msg.from: "1", event.state.vote: "0", event.role: StateFollower}, end: true}
  send_snapshot.in_term:
    says: The former leader sends a snapshot in its old term.
    file: *trace
    changes:
      - {line: 202, copy_after: 147, set: {event.nid: "1", event.msg.from: "1", event.state.commit: 3, event.log: 4, event.msg.term: 2, event.msg.entries: 3, event.state.vote: "0", event.role: StateFollower}, end: true}
  send_snapshot.committed:
    says: A snapshot has an entry that is not committed.
    file: *trace
    changes:
      - {line: 202, copy_after: 168, set: {event.state.commit: 4}, end: true}
  receive_known_snapshot.in_term:
    says: A candidate commits by a snapshot of an earlier term.
    file: *trace
    changes:
      - {line: 96, copy_after: 248, set: {event.state.term: 5, event.state.commit: 5, event.log: 6}}
      - {lines: [249, 250], set: {event.state.term: 5, event.state.vote: "3"}}
      - {line: 250, end: true}
  receive_new_snapshot.in_term:
    says: A candidate installs a snapshot of an earlier term.
    file: *trace
    changes:
      - {line: 96, copy_after: 203, set: {event.state.term: 5, event.state.commit: 4, event.log: 4}}
      - {lines: [204, 205], set: {event.state.term: 5, event.state.vote: "3"}}
      - {line: 205, end: true}
  receive_old_snapshot.in_term:
    says: A candidate acknowledges a snapshot in an earlier term.
    file: *trace
    changes:
      - {line: 96, copy_after: 209, set: {event.state.term: 5, event.state.commit: 5, event.log: 5}}
      - {lines: [210, 211], set: {event.state.term: 5, event.state.vote: "3"}}
      - {line: 211, end: true}
  receive_old_snapshot.committed:
    says: Node 3 acknowledges more than it has committed.
    file: *trace
    changes:
      - {line: 211, set: {event.msg.index: 6}, end: true}
  restart.not_above:
    says: Node 1 restarts with an entry committed that was not.
    file: *trace
    changes:
      - {line: 162, copy_after: 95, set: {event.nid: "1"}}
      - {line: 164, copy_after: 96, set: {event.nid: "1", event.state.term: 2, event.state.vote: "1"}, end: true}
      - {line: 96, drop: true}
unseen:
  - names: [pre_campaign, grant_pre_vote, campaign_after_pre_vote, send_timeout_now, receive_timeout_now, campaign.without_pre_vote]
    because: The library traces neither PreVote nor the cause of a campaign, so each campaign counts as a timeout.
  - names: [compact, send_append.not_compacted, restart.not_below_snapshot]
    because: The application compacts the log, and the library does not trace that.
  - names: [send_append.entries, send_snapshot.state, "*.justification"]
    because: The trace has neither the entries of a message nor the reason for a commit index. They are those of the sender.
  - names: ["*.sent", campaign.in_term, update_term.in_term, become_leader.in_term, propose.in_term, advance_commit.in_term, "*.own_last"]
    because: Each event's state, and that a received message was sent, are compared with the specification outside of its guards.
  - names: ["*.own_term", "*.advances", propose.next_index, receive_known_append.no_conflict, receive_new_append.conflict,
            receive_known_snapshot.last_matches, receive_new_snapshot.last_differs]
    because: The trace names no action. The guard tells which one an event is, or which argument it has.
  - names: [learn_commit.in_term, learn_commit.previous_matches, learn_commit.no_conflict, advance_commit.has_entry,
            send_append.last, send_snapshot.last]
    because: Another guard rejects the same event.
