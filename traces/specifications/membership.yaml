# tools/raft_runs.py has recorded go.etcd.io/raft v3.7.0.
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
guards:
  campaign.no_unapplied_change:
    says: A member campaigns before it has applied the committed removal of a voter.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 162, set: {held.node.raft.log.applied: 2}}
  request_votes.has_campaigned:
    says: A follower requests a vote in the term of another candidate.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 102, set: {sent.0.body.type: MsgVote, sent.0.body.reject: false, sent.0.body.index: 7, sent.0.body.log_term: 7}}
  request_votes.written:
    says: A candidate requests votes before it has stored its term.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 3, set: {after.storage.hard_state.term: 0, after.storage.hard_state.vote: 0, after.node.raft.tracker.votes: []}}
  grant_vote.up_to_date:
    says: A member with seven entries votes for a candidate that has none.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 102, set: {after.node.raft.vote: 1, after.storage.hard_state.vote: 1, sent.0.body.reject: false}}
  grant_vote.voted_for_no_other:
    says: A member votes for 2 while its vote for 1 in that term is being written.
    file: raft/membership-slow.ndjson.gz
    changes:
      - line: 191
        set:
          before.node.raft.term: 19
          before.node.raft.vote: 1
          held.writes: [[19, 0, 3, 19, 0, 0, [], 1, 1]]  # MsgStorageAppend with term 19, commit index 1 and vote 1
  send_vote.written:
    says: A member sends a vote that it has not stored.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 121, set: {after.storage.hard_state.term: 0, after.storage.hard_state.vote: 0}}
  become_leader.is_candidate:
    says: A vote makes a follower the leader.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 56, set: {before.node.raft.state: StateFollower}}
  become_leader.votes:
    says: A candidate of term 2 counts a vote of term 1.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 56, set: {received.body.term: 1}}
  become_leader.incoming_half:
    says: A candidate wins with only its own vote of three.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 56, set: {received.body.reject: true}}
  become_leader.outgoing_half:
    says: Members 2 and 4 elect a leader while 1, 2 and 3 are the outgoing voters.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 104, set: {received.body.from_: 4}}
  propose.own_term:
    says: The leader of term 6 appends an entry of term 5.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 87, set: {after.storage.entries.3.term: 5}}
  propose_simple.own_term:
    says: The leader of term 2 adds a voter by an entry of term 1.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 58, set: {after.storage.entries.2.term: 1, sent.0.body.entries.0.term: 1}}
  propose_simple.no_pending_change:
    says: A leader proposes to remove member 1 before it has applied the promotion of member 3.
    file: raft/membership-slow.ndjson.gz
    changes:
      - line: 87
        set:
          after.storage.entries.3.type: EntryConfChange
          after.storage.entries.3.data: "\x10\x01\x18\x01"
          sent.0.body.entries.0.type: EntryConfChange
          sent.0.body.entries.0.data: "\x10\x01\x18\x01"
          after.node.raft.tracker.progress.1.1.match: 2
  propose_joint.own_term:
    says: The leader of term 6 enters a joint configuration by an entry of term 5.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 85, set: {after.storage.entries.2.term: 5}}
  propose_joint.no_pending_change:
    says: A leader proposes a joint configuration without member 1 before it has applied the promotion of member 3.
    file: raft/membership-slow.ndjson.gz
    changes:
      - line: 87
        set:
          after.storage.entries.3.type: EntryConfChangeV2
          after.storage.entries.3.data: "\x08\x01\x12\x04\x08\x01\x10\x01"
          sent.0.body.entries.0.type: EntryConfChangeV2
          sent.0.body.entries.0.data: "\x08\x01\x12\x04\x08\x01\x10\x01"
          after.node.raft.tracker.progress.1.1.match: 2
  propose_joint.from_simple:
    says: In a joint configuration, the leader proposes another one, without member 1.
    file: raft/membership-joint.ndjson.gz
    changes:
      - line: 93
        set:
          after.storage.entries.7.data: "\x08\x01\x12\x04\x08\x01\x10\x01"
          sent.2.body.entries.0.data: "\x08\x01\x12\x04\x08\x01\x10\x01"
  propose_leave.own_term:
    says: The leader of term 6 leaves a joint configuration by an entry of term 5.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 93, set: {after.storage.entries.7.term: 5, sent.2.body.entries.0.term: 5}}
  propose_leave.no_pending_change:
    says: A leader proposes to leave a joint configuration that it has not applied.
    file: raft/membership-joint.ndjson.gz
    changes:
      - line: 87
        set:
          after.storage.entries.3.type: EntryConfChangeV2
          after.storage.entries.3.data: ""
          after.node.raft.tracker.progress.1.1.match: 2
  propose_leave.from_joint:
    says: A leader proposes to leave a configuration that is not joint.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 85, set: {after.storage.entries.2.data: ""}}
  send_append.own_term:
    says: The leader of term 2 sends entries in a message of term 3.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 61, set: {sent.0.body.term: 3}}
  send_append.entries:
    says: A leader sends an entry with other data than it has in its log.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 90, set: {sent.0.body.entries.0.data: other}}
  send_append.commit:
    says: A leader with commit index 1 sends commit index 3.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 90, set: {sent.0.body.commit: 3}}
  acknowledge.term_written:
    says: A member acknowledges an entry of term 4 while it has stored term 3.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 77, set: {held.storage.hard_state.term: 3}}
  acknowledge.entry_written:
    says: A member acknowledges an entry that it has only in memory.
    file: raft/membership-simple.ndjson.gz
    changes:
      - line: 123
        set:
          after.storage.entries: [[0, 0]]
          after.node.raft.log.unstable.entries: [[2, 1]]
          after.node.raft.log.unstable.offset: 1
  advance_commit.advances:
    says: A leader that has committed its whole log raises its commit index beyond its end.
    file: raft/membership-simple.ndjson.gz
    changes:
      - line: 57
        set:
          before.node.raft.log.committed: 1
          before.node.raft.log.applied: 1
          before.storage.hard_state.commit: 1
          received.body.index: 2
          held.node.raft.tracker.progress.1.1.match: 2
          after.node.raft.log.committed: 2
          sent: []
  advance_commit.acks:
    says: A leader commits an entry upon an acknowledgement that it has received before it appended the entry.
    file: raft/membership-joint.ndjson.gz
    changes:
      - {line: 93, set: {received.body.index: 7, after.node.raft.log.committed: 7, after.storage.hard_state.commit: 7, sent: []}}
  advance_commit.incoming_half:
    says: A leader commits an entry that only it has acknowledged, of three voters.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 57, set: {received.body.reject: true, after.node.raft.tracker.progress.2.1.match: 0}}
  advance_commit.outgoing_half:
    says: Members 2 and 4 commit an entry while 1, 2 and 3 are the outgoing voters.
    file: raft/membership-joint.ndjson.gz
    changes:
      - line: 105
        set:
          received.body.reject: false
          received.body.index: 8
          after.node.raft.tracker.progress.3.1.match: 8
          after.node.raft.log.committed: 8
          after.storage.hard_state.commit: 8
          sent: []
  apply.committed:
    says: A member with commit index 1 applies entry 2.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 124, set: {after.node.raft.log.applied: 2}}
  end_write.not_older:
    says: A pending write of term 5 completes while term 7 is stored.
    file: raft/membership-slow.ndjson.gz
    changes:
      - {line: 192, set: {before.writes.0.term: 5}}
  end_write.keeps_stored:
    says: A write of term 7 replaces a stored entry of that term.
    file: raft/membership-slow.ndjson.gz
    changes:
      - {line: 180, set: {before.storage.entries: [[0, 0], [7, 1]]}}
  restart.applied_is_committed:
    says: A member restarts with commit index 4, and has applied entry 5.
    file: raft/membership-simple.ndjson.gz
    changes:
      - {line: 76, set: {after.node.raft.log.applied: 5}}
unseen:
  - names: ["*.justification", become_leader.witness, become_leader.top]
    because: They only choose values for the history variables of the proof, which no member has.
  - names: ["*.own_last", "*.own_commit", "*.own_applied", "*.own_configuration", end_write.own_stored, campaign.in_term,
            update_term.in_term, become_leader.in_term, "propose*.in_term", send_append.in_term, advance_commit.in_term,
            write.in_term, hand_over.in_term]
    because: They only pick an argument, which the mapping reads from the state of the member.
  - names: ["*.is_leader", receive_append.in_term, "*.to_simple", propose_joint.to_joint, propose_simple.from_simple]
    because: The mapping selects the action by this condition.
  - names: ["*.next_entry", advance_commit.has_entry, apply.advances]
    because: The mapping takes the entry by its position in the log of the member.
  - names: [propose.no_change, "*.counted", propose_leave.keeps_incoming]
    because: No entry records its version or the configuration after it. The mapping computes them so.
  - names: [propose_joint.keeps_outgoing]
    because: The mapping computes the outgoing half. It is another one only after a joint configuration, which `from_simple` rejects, too.
  - names: [end_write.handed_over, "store_vote.*"]
    because: The mapping takes the term, the entries and the vote from the pending write that completes.
  - names: [grant_vote.requested, receive_append.sent]
    because: A step takes the message that it receives as sent. The step of its sender has to justify it.
  - names: [propose_simple.one_voter]
    because: By the library's encoding, an entry with several changes enters a joint configuration, so it is another action.
  - names: ["*.newer_term"]
    because: A member keeps only the vote of its own term. So after a step back, its vote is rejected without the guard, too.
  - names: [grant_vote.in_term]
    because: The vote in a member's state is that of its own term. A vote in another term does not explain that state.
  - names: [advance_commit.entry_of_own_term]
    because: An acknowledgement covers only entries of the leader's term, so `acks` rejects the same step.
