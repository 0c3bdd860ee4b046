//! `tikv_raft_faults FOLDER FIRST_SEED LAST_SEED [BUG]` writes the trace of a cluster under faults for each seed.

use std::collections::VecDeque;
use std::fs::File;
use std::io::Write;

use fastrand::Rng;
use kubeproof_tikv_raft::RecordedNode;
use protobuf::Message as _;
use raft::eraftpb::*;
use raft::{Config, GetEntriesContext, RaftState, RawNode, SnapshotStatus, StateRole, Storage, StorageError};

const NODES: u64 = 5;
const STEPS: u32 = 3000;
const ELECTION_TICKS: usize = 10;

/// The log and, in `applied` and `membership`, a state machine that survives crashes.
#[derive(Clone, Default)]
struct Disk {
    hard_state: HardState,
    base: u64,
    base_term: u64,
    entries: Vec<Entry>,
    applied: u64,
    membership: ConfState,
}

impl Disk {
    /// Returns the position of an entry in `entries`.
    fn offset(&self, index: u64) -> raft::Result<usize> {
        Ok(index.checked_sub(self.base + 1).ok_or(StorageError::Compacted)? as usize)
    }

    fn install(&mut self, snapshot: &SnapshotMetadata) {
        (self.base, self.base_term, self.applied) = (snapshot.index, snapshot.term, snapshot.index);
        self.membership = snapshot.get_conf_state().clone();
        self.entries.clear();
    }

    fn compact(&mut self) {
        self.base_term = self.term(self.applied).unwrap();
        self.entries.retain(|entry| entry.index > self.applied);
        self.base = self.applied;
    }
}

impl Storage for Disk {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(self.hard_state.clone(), self.membership.clone()))
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.base + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.base + self.entries.len() as u64)
    }

    fn entries(&self, low: u64, high: u64, size: impl Into<Option<u64>>, _: GetEntriesContext) -> raft::Result<Vec<Entry>> {
        let mut entries = self.entries[self.offset(low)?..self.offset(high)?].to_vec();
        raft::util::limit_size(&mut entries, size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index == self.base {
            return Ok(self.base_term);
        }
        Ok(self.entries.get(self.offset(index)?).ok_or(StorageError::Unavailable)?.term)
    }

    fn snapshot(&self, _: u64, _: u64) -> raft::Result<Snapshot> {
        let mut snapshot = Snapshot::default();
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (self.applied, self.term(self.applied)?);
        metadata.set_conf_state(self.membership.clone());
        Ok(snapshot)
    }
}

/// A Ready that the node can read from its storage, but that a crash would lose.
struct PendingWrite {
    number: u64,
    disk_before: Disk,
    messages: Vec<Message>,
}

struct Cluster {
    random: Rng,
    trace: File,
    bug: String,
    config: Config,
    nodes: Vec<RecordedNode<Disk>>,
    is_cut_off: [bool; NODES as usize],
    in_flight: Vec<Message>,
    writes_are_asynchronous: bool,
    pending: [VecDeque<PendingWrite>; NODES as usize],
}

impl Cluster {
    fn new(seed: u64, trace: File, bug: &str) -> Self {
        let mut random = Rng::with_seed(seed);
        let config = Config {
            election_tick: ELECTION_TICKS,
            heartbeat_tick: 3,
            pre_vote: random.bool(),
            check_quorum: random.bool(),
            skip_bcast_commit: random.bool(),
            max_size_per_msg: random.u64(1..100),
            ..Config::default()
        };
        let writes_are_asynchronous = random.bool();
        let (nodes, is_cut_off, in_flight, pending) = Default::default();
        let mut cluster =
            Self { random, trace, bug: bug.into(), config, nodes, is_cut_off, in_flight, writes_are_asynchronous, pending };
        for id in 1..=NODES {
            // The founders begin with a snapshot, because the others can learn the first membership only from one.
            let mut disk = Disk::default();
            if id <= 3 {
                (disk.base, disk.base_term, disk.applied, disk.hard_state.term, disk.hard_state.commit) = (1, 1, 1, 1, 1);
                disk.membership.voters = vec![1, 2, 3];
            }
            let node = cluster.start(id, disk);
            cluster.nodes.push(node);
        }
        cluster
    }

    fn start(&self, id: u64, mut disk: Disk) -> RecordedNode<Disk> {
        let applied = disk.applied;
        let mut config = Config { id, applied, ..self.config.clone() };
        match self.bug.as_str() {
            "" => {}
            "vote_forgotten" => disk.hard_state.vote = raft::INVALID_ID,
            "entries_lost" => disk.entries.retain(|entry| entry.index <= disk.hard_state.commit),
            "replayed_into_kept_state" => config.applied = disk.base,
            unknown => panic!("unknown bug {unknown}"),
        }
        let node = RawNode::new(&config, disk, &slog::Logger::root(slog::Discard, slog::o!())).unwrap();
        RecordedNode::new(node, applied, self.trace.try_clone().unwrap()).unwrap()
    }

    fn restart(&mut self, at: usize) {
        let lost = std::mem::take(&mut self.pending[at]).pop_front();
        let disk = lost.map_or_else(|| self.nodes[at].store().clone(), |write| write.disk_before);
        self.nodes[at] = self.start(at as u64 + 1, disk);
    }

    fn step(&mut self) {
        let at = if self.random.u8(..10) < 6 && !self.in_flight.is_empty() { self.deliver() } else { self.disturb() };
        // Sometimes several steps end up in one Ready.
        while self.random.u8(..5) > 0 && self.nodes[at].has_ready() {
            self.handle_ready(at);
        }
        while self.random.bool() && !self.pending[at].is_empty() {
            let write = self.pending[at].pop_front().unwrap();
            self.nodes[at].stored(write.number);
            self.in_flight.extend(write.messages);
            self.nodes[at].on_persist_ready(write.number);
        }
    }

    /// Delivers, loses or duplicates one of the oldest messages, and returns the position of its receiver.
    fn deliver(&mut self) -> usize {
        let message = self.in_flight.remove(self.random.usize(..self.in_flight.len().min(4)));
        let (from, to) = (message.from as usize - 1, message.to as usize - 1);
        if message.msg_type == MessageType::MsgSnapshot {
            self.nodes[from].report_snapshot(message.to, SnapshotStatus::Finish);
        }
        let fate = self.random.u8(..25);
        if fate == 0 {
            self.in_flight.push(message.clone());
        }
        if fate != 1 && self.is_cut_off[from] == self.is_cut_off[to] {
            self.nodes[to].step(message).ok();
        }
        to
    }

    /// Lets a tick, a request or a fault happen to some node, and returns its position.
    fn disturb(&mut self) -> usize {
        let (event, some) = (self.random.u32(..600), self.random.usize(..self.nodes.len()));
        let leader = self.nodes.iter().rposition(|node| node.raft.state == StateRole::Leader);
        let at = leader.filter(|_| event < 50).unwrap_or(some);
        let node = &mut self.nodes[at];
        match event {
            0..35 => drop(node.propose(vec![], self.random.u32(..).to_be_bytes().to_vec())),
            35..43 if node.raft.state == StateRole::Leader => {
                let change = membership_change(&mut self.random, node.store().membership.voters.len());
                node.propose_conf_change(vec![], change).ok();
            }
            43..45 => node.transfer_leader(some as u64 + 1),
            47..53 => self.is_cut_off[at] ^= true,
            53..58 => self.is_cut_off.fill(false),
            45..47 | 58..64 => self.restart(at),
            64..80 if node.raft.snap().is_none() => node.mut_store().compact(),
            _ => {
                // The library's own timeouts have no seed.
                node.raft.set_randomized_election_timeout(self.random.usize(ELECTION_TICKS..2 * ELECTION_TICKS));
                node.tick();
            }
        }
        at
    }

    /// The loop of an application, with crashes before the write and after it.
    fn handle_ready(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        let mut ready = node.ready();
        self.in_flight.extend(ready.take_messages());
        let crash = self.random.u32(..300);
        if crash == 0 {
            return self.restart(at);
        }
        let disk = node.mut_store();
        let disk_before = disk.clone();
        if !ready.snapshot().is_empty() {
            disk.install(ready.snapshot().get_metadata());
        }
        if let Some(first) = ready.entries().first() {
            disk.entries.retain(|entry| entry.index < first.index);
            disk.entries.extend_from_slice(ready.entries());
        }
        if let Some(hard_state) = ready.hs() {
            disk.hard_state = hard_state.clone();
        }
        if crash == 1 {
            return self.restart(at);
        }
        let (number, messages, mut committed) = (ready.number(), ready.take_persisted_messages(), ready.take_committed_entries());
        // A node must not go on before its snapshot is durable.
        if self.writes_are_asynchronous && ready.snapshot().is_empty() {
            self.pending[at].push_back(PendingWrite { number, disk_before, messages });
            node.advance_append_async(ready);
        } else {
            node.stored(number);
            self.in_flight.extend(self.pending[at].drain(..).flat_map(|write| write.messages).chain(messages));
            let mut light = node.advance_append(ready);
            if let Some(commit) = light.commit_index() {
                node.mut_store().hard_state.commit = commit;
            }
            self.in_flight.extend(light.take_messages());
            committed.extend(light.take_committed_entries());
        }
        for entry in &committed {
            apply(node, entry);
        }
        node.advance_apply();
        // An application must stop a leader that is no voter any more (tikv/raft-rs#373).
        if node.raft.state == StateRole::Leader && !node.raft.promotable() {
            self.restart(at);
        }
    }
}

fn apply(node: &mut RecordedNode<Disk>, entry: &Entry) {
    if entry.entry_type == EntryType::EntryConfChangeV2 {
        // All nodes reject an impossible change alike.
        if let Ok(membership) = node.apply_conf_change(&ConfChangeV2::parse_from_bytes(&entry.data).unwrap()) {
            node.mut_store().membership = membership;
        }
    }
    node.applying(entry);
    node.mut_store().applied = entry.index;
}

/// Returns one change, or two, which pass through a joint membership.
fn membership_change(random: &mut Rng, voters: usize) -> ConfChangeV2 {
    use ConfChangeType::*;
    let types = &[AddNode, AddNode, AddLearnerNode, RemoveNode][..if voters > 2 { 4 } else { 2 }];
    let changes = (0..random.u8(1..=2)).map(|_| ConfChangeSingle {
        change_type: types[random.usize(..types.len())],
        node_id: random.u64(1..=NODES),
        ..Default::default()
    });
    ConfChangeV2 { changes: changes.collect(), ..Default::default() }
}

fn main() {
    let argument = |position| std::env::args().nth(position).unwrap_or_default();
    for seed in argument(2).parse().unwrap()..=argument(3).parse().unwrap() {
        let mut trace = File::create(format!("{}/{seed}.ndjson", argument(1))).unwrap();
        writeln!(trace, r#"{{"kubeproof":"raft-facts","version":1,"ordered":true}}"#).unwrap();
        let mut cluster = Cluster::new(seed, trace, &argument(4));
        (0..STEPS).for_each(|_| cluster.step());
    }
}
