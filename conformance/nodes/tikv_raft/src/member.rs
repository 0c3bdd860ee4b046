//! The application around a `RawNode`: it writes, sends and applies what each Ready asks for.

use std::collections::VecDeque;

use protobuf::Message as _;
use raft::eraftpb::{ConfChange, ConfChangeV2, Entry, EntryType, Message};
use raft::{INVALID_ID, RawNode, ReadState, StateRole};

use crate::disk::Disk;
use crate::fetches::Fetches;
use crate::setup::Setup;

/// Only an endless loop has so many Readys in one step. It would soon fill the memory.
const READYS_MAX: u32 = 2000;

/// A write that the library can read already, but that a crash would lose.
pub struct Write {
    /// The last Ready that is complete with this write.
    ready: u64,
    pub disk: Disk,
    /// They are sent when the write is durable.
    pub messages: Vec<Message>,
}

pub struct Member {
    pub setup: Setup,
    pub node: RawNode<Disk>,
    /// The unfinished writes, the oldest first. Only a member that writes slowly has any.
    pub writes: VecDeque<Write>,
    /// What survives a crash while writes are unfinished.
    pub durable: Disk,
    /// The batches of committed entries that are not applied yet, the oldest first.
    pub applies: VecDeque<Vec<Entry>>,
    /// The confirmed reads, which wait until their index is applied.
    reads: Vec<ReadState>,
    outbox: Vec<Message>,
}

impl Member {
    /// A member at its first start or, with `elected`, after member 1 has won an election.
    pub fn initial(id: u64, setup: Setup) -> Member {
        let mut disk = Disk { membership: setup.membership(), ..Disk::default() };
        disk.hard_state.term = setup.number("initial_term");
        if !setup.has("elected") {
            return Member::start(id, setup, disk);
        }
        let start = |id| Member::start(id, setup.clone(), disk.clone());
        let mut cluster: Vec<Member> = (1..=setup.members).map(start).collect();
        // Member 1 has the lowest priority, and would lose.
        cluster.iter_mut().for_each(|member| member.node.set_priority(0));
        cluster[0].node.campaign().expect("a follower can campaign");
        let mut in_flight = VecDeque::from(cluster[0].finish());
        while let Some(message) = in_flight.pop_front() {
            let receiver = &mut cluster[message.to as usize - 1];
            receiver.receive(message);
            in_flight.extend(receiver.finish());
        }
        let mut member = cluster.swap_remove(id as usize - 1);
        member.node.set_priority(setup.config(id, 0).priority);
        member
    }

    fn start(id: u64, setup: Setup, mut disk: Disk) -> Member {
        disk.fetches = Fetches::new(setup.has("slow_fetches") && setup.has("long_run"));
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&setup.config(id, disk.applied), disk.clone(), &logger);
        let node = node.expect("the configuration is valid");
        Member {
            setup,
            node,
            writes: VecDeque::new(),
            durable: disk,
            applies: VecDeque::new(),
            reads: Vec::new(),
            outbox: Vec::new(),
        }
    }

    pub fn restart(&mut self) {
        let mut disk = self.durable.clone();
        if self.setup.has("vote_not_stored") {
            disk.hard_state.vote = INVALID_ID;
        }
        *self = Member::start(self.node.raft.id, self.setup.clone(), disk);
    }

    pub fn receive(&mut self, message: Message) {
        // An error means that the message is dropped, such as a response of a removed member.
        let _ = self.node.step(message);
    }

    /// Makes the oldest unfinished write durable.
    pub fn finish_write(&mut self) {
        if let Some(write) = self.writes.pop_front() {
            self.durable = write.disk;
            self.node.on_persist_ready(write.ready);
            self.outbox.extend(write.messages);
            self.report_applied();
        }
    }

    /// Handles all Readys, and returns the messages that are sent.
    pub fn settle(&mut self) -> Vec<Message> {
        let mut count = 0;
        while self.node.has_ready() {
            count += 1;
            assert!(count <= READYS_MAX, "the library has another Ready after each one");
            self.handle_ready();
        }
        if self.writes.is_empty() {
            self.durable = self.node.store().clone();
        }
        // The library iterates over a hash map of its peers.
        self.outbox.sort_by_key(|message| message.to);
        std::mem::take(&mut self.outbox)
    }

    /// Returns the reads that can be served now.
    pub fn serve_reads(&mut self) -> Vec<ReadState> {
        let applied = self.node.store().applied;
        let (served, waiting): (Vec<_>, _) =
            self.reads.drain(..).partition(|read| read.index <= applied);
        self.reads = waiting;
        served
    }

    /// Settles, and finishes all writes and applies.
    fn finish(&mut self) -> Vec<Message> {
        let mut sent = self.settle();
        while !self.writes.is_empty() || !self.applies.is_empty() {
            self.finish_write();
            self.finish_apply();
            sent.extend(self.settle());
        }
        sent
    }

    fn handle_ready(&mut self) {
        let mut ready = self.node.ready();
        // A leader may send entries before it has written them (section 10.2.1 of the thesis).
        self.outbox.extend(ready.take_messages());
        if self.setup.has("sent_before_written") {
            self.outbox.extend(ready.take_persisted_messages());
        }
        self.reads.extend(ready.take_read_states());
        let has_written = self.node.mut_store().write(&ready);
        let (committed, number) = (ready.take_committed_entries(), ready.number());
        let messages = ready.take_persisted_messages();
        self.node.advance_append_async(ready);
        match self.writes.back_mut() {
            Some(last) if !has_written => {
                last.ready = number;
                // Each PreVote round would otherwise make a new state, without any bound.
                for message in messages {
                    if !last.messages.contains(&message) {
                        last.messages.push(message);
                    }
                }
            }
            _ => {
                let disk = self.node.store().clone();
                self.writes.push_back(Write { ready: number, disk, messages });
                if !(has_written && self.setup.writes_slowly(self.node.raft.id)) {
                    self.finish_write();
                }
            }
        }
        if !committed.is_empty() {
            self.applies.push_back(committed);
        }
        if !self.setup.applies_slowly(self.node.raft.id) {
            self.finish_apply();
        }
        self.report_applied();
    }

    /// Applies the oldest batch of committed entries, except those that a newer snapshot covers.
    pub fn finish_apply(&mut self) {
        for entry in self.applies.pop_front().unwrap_or_default() {
            if entry.index > self.node.store().applied {
                self.apply(&entry);
            }
        }
        self.report_applied();
    }

    fn apply(&mut self, entry: &Entry) {
        const WRITTEN_HERE: &str = "the library has encoded the change";
        let changed = match entry.entry_type {
            EntryType::EntryNormal => {
                // In a search, a digest would tell states apart that behave alike.
                if self.setup.has("long_run") && !entry.data.is_empty() {
                    self.node.mut_store().apply_command(&entry.data);
                }
                None
            }
            EntryType::EntryConfChange => {
                let change = ConfChange::parse_from_bytes(&entry.data).expect(WRITTEN_HERE);
                Some(self.node.apply_conf_change(&change))
            }
            EntryType::EntryConfChangeV2 => {
                let change = ConfChangeV2::parse_from_bytes(&entry.data).expect(WRITTEN_HERE);
                Some(self.node.apply_conf_change(&change))
            }
        };
        self.node.mut_store().applied = entry.index;
        // Every member rejects an invalid change in the same way.
        if let Some(Ok(membership)) = changed {
            self.node.mut_store().membership = membership;
            let raft = &mut self.node.raft;
            let is_removed = raft.state == StateRole::Leader && !raft.promotable();
            if is_removed && self.setup.has("step_down_on_removal") {
                raft.become_follower(raft.term, INVALID_ID);
            }
        }
    }

    /// Tells the library what is applied. A snapshot counts only when it is durable.
    fn report_applied(&mut self) {
        let (applied, log) = (self.node.store().applied, &self.node.raft.raft_log);
        if log.applied < applied && applied <= log.persisted {
            self.node.advance_apply_to(applied);
        }
    }
}
