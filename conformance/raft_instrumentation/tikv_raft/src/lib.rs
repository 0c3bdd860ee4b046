//! Writes what a node of tikv's `raft` does as a trace that `kubeproof check` reads.
//!
//! Put a [`RecordedNode`] around the `RawNode`. In the loop over Readys, call [`RecordedNode::stored`] after the write
//! and [`RecordedNode::applying`] before each committed entry.

use std::io::Write;
use std::ops::{Deref, DerefMut};
use std::time::{SystemTime, UNIX_EPOCH};

use raft::eraftpb::{ConfState, Entry, EntryType};
use raft::{GetEntriesContext, LightReady, RawNode, Ready, StateRole, Storage};
use raft_proto::ConfChangeI;
use serde_json::{Value, json};

/// A `RawNode` that writes its trace. The methods that it does not define are those of the `RawNode`.
pub struct RecordedNode<T: Storage> {
    node: RawNode<T>,
    /// None after a write has failed: a trace with a hole would be misjudged.
    out: Option<Box<dyn Write + Send>>,
    // The rest is what the trace has said so far.
    role: StateRole,
    term: u64,
    vote: u64,
    commit: u64,
    base: u64,
    /// The numbers of the Readys that have something to write, and are not durable yet.
    unstored: Vec<u64>,
}

impl<T: Storage> RecordedNode<T> {
    /// Records the start of a node that has just been created.
    ///
    /// `applied` is the index of the last entry that the state machine holds. Ask the state machine, not
    /// `Config::applied`, or a wrong value there goes unnoticed. Each line is one `write_all` to `out`, which must not
    /// buffer, and must append to the trace of the node's earlier starts.
    pub fn new(node: RawNode<T>, applied: u64, out: impl Write + Send + 'static) -> raft::Result<Self> {
        let store = node.store();
        let state = store.initial_state()?;
        let (term, vote, commit) = (state.hard_state.term, state.hard_state.vote, state.hard_state.commit);
        let (base, base_term) = compacted(store)?;
        let last = store.last_index()?;
        let stored = match base < last {
            true => store.entries(base + 1, last + 1, None, GetEntriesContext::empty(false))?,
            false => vec![],
        };
        let start = json!({"term": term, "vote": vote, "commit": commit, "applied": applied,
            "base": base, "base_term": base_term, "entries": entries(&stored)});
        let role = StateRole::Follower;
        let mut recorded = Self { node, out: Some(Box::new(out)), role, term, vote, commit, base, unstored: vec![] };
        recorded.write_line(json!({"kubeproof": "raft-facts", "version": 1, "source": "tikv/raft-rs"}));
        recorded.write_fact("start", with_membership(start, &state.conf_state));
        Ok(recorded)
    }

    /// Records that the Ready with this number is durable, and all before it. Call it before its persisted messages leave.
    pub fn stored(&mut self, number: u64) {
        let count = self.unstored.partition_point(|&each| each <= number);
        let mut writes: Vec<u64> = self.unstored.drain(..count).collect();
        writes.dedup();
        if !writes.is_empty() {
            self.write_fact("stored", json!({"writes": writes}));
        }
    }

    /// Records that the state machine gets an entry. For a membership change, call it after `apply_conf_change`.
    pub fn applying(&mut self, entry: &Entry) {
        self.write_fact("apply", json!({"index": entry.index, "term": entry.term, "data": digest(entry)}));
    }

    /// `RawNode::ready`, recorded.
    pub fn ready(&mut self) -> Ready {
        self.record_compaction();
        let ready = self.node.ready();
        let (role, term, vote) = (self.node.raft.state, self.node.raft.term, self.node.raft.vote);
        let is_new_role = (role, term) != (self.role, self.term);
        let is_elected = is_new_role && role == StateRole::Leader;
        if is_new_role && !is_elected {
            self.record_role(role, term);
        }
        if (term, vote) != (self.term, self.vote) {
            (self.term, self.vote) = (term, vote);
            match vote {
                raft::INVALID_ID => self.record_write(&ready, "term", json!({"term": term})),
                _ => self.record_write(&ready, "vote", json!({"term": term, "vote": vote})),
            }
        }
        if !ready.snapshot().is_empty() {
            let snapshot = ready.snapshot().get_metadata();
            self.base = snapshot.index;
            let fact = json!({"index": snapshot.index, "term": snapshot.term});
            self.record_write(&ready, "snapshot", with_membership(fact, snapshot.get_conf_state()));
        }
        // A Ready sums up many steps. A new leader got its older entries and its commit index before it was elected.
        let own = ready.entries().partition_point(|entry| !is_elected || entry.term < term);
        self.record_append(&ready, &ready.entries()[..own]);
        self.record_commit(self.node.raft.raft_log.committed);
        if is_elected {
            self.record_role(role, term);
            self.record_append(&ready, &ready.entries()[own..]);
        }
        ready
    }

    /// `RawNode::advance`, recorded.
    pub fn advance(&mut self, ready: Ready) -> LightReady {
        let light = self.node.advance(ready);
        self.record_commit(light.commit_index().unwrap_or(0));
        light
    }

    /// `RawNode::advance_append`, recorded.
    pub fn advance_append(&mut self, ready: Ready) -> LightReady {
        let light = self.node.advance_append(ready);
        self.record_commit(light.commit_index().unwrap_or(0));
        light
    }

    /// `RawNode::apply_conf_change`, recorded.
    pub fn apply_conf_change(&mut self, change: &impl ConfChangeI) -> raft::Result<ConfState> {
        // A leader may have committed more since its last Ready, by the old membership.
        if (self.role, self.term) == (StateRole::Leader, self.node.raft.term) {
            self.record_commit(self.node.raft.raft_log.committed);
        }
        let membership = self.node.apply_conf_change(change)?;
        self.write_fact("config", with_membership(json!({}), &membership));
        Ok(membership)
    }

    fn record_role(&mut self, role: StateRole, term: u64) {
        self.role = role;
        let name = match role {
            StateRole::Follower => "follower",
            StateRole::PreCandidate => "pre_candidate",
            StateRole::Candidate => "candidate",
            StateRole::Leader => "leader",
        };
        self.write_fact("role", json!({"role": name, "term": term}));
    }

    fn record_append(&mut self, ready: &Ready, appended: &[Entry]) {
        if let Some(first) = appended.first() {
            self.record_write(ready, "append", json!({"index": first.index, "entries": entries(appended)}));
        }
    }

    fn record_write(&mut self, ready: &Ready, name: &str, mut fact: Value) {
        self.unstored.push(ready.number());
        fact["write"] = ready.number().into();
        self.write_fact(name, fact);
    }

    fn record_commit(&mut self, index: u64) {
        if index > self.commit {
            self.commit = index;
            self.write_fact("commit", json!({"index": index}));
        }
    }

    /// Lets the checker forget entries. The application compacts its storage without telling the node.
    fn record_compaction(&mut self) {
        if let Some((index, term)) = compacted(self.node.store()).ok().filter(|&(index, _)| index > self.base) {
            self.base = index;
            self.write_fact("snapshot", json!({"index": index, "term": term, "restored": false}));
        }
    }

    fn write_fact(&mut self, name: &str, mut fact: Value) {
        let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros() as u64;
        (fact["node"], fact["fact"], fact["time"]) = (self.node.raft.id.into(), name.into(), time.into());
        self.write_line(fact);
    }

    fn write_line(&mut self, line: Value) {
        if let Some(Err(error)) = self.out.as_mut().map(|out| out.write_all(format!("{line}\n").as_bytes())) {
            eprintln!("the Raft trace of {} ends here: {error}", self.node.raft.id);
            self.out = None;
        }
    }
}

impl<T: Storage> Deref for RecordedNode<T> {
    type Target = RawNode<T>;

    fn deref(&self) -> &RawNode<T> {
        &self.node
    }
}

impl<T: Storage> DerefMut for RecordedNode<T> {
    fn deref_mut(&mut self) -> &mut RawNode<T> {
        &mut self.node
    }
}

/// Returns the index and term up to which the log is compacted.
fn compacted(store: &impl Storage) -> raft::Result<(u64, u64)> {
    let first = store.first_index()?;
    // `MemStorage::compact` forgets the term before its first entry, but keeps an entry that is applied.
    store.term(first - 1).map(|term| (first - 1, term)).or_else(|_| Ok((first, store.term(first)?)))
}

fn with_membership(mut fact: Value, membership: &ConfState) -> Value {
    fact["voters"] = json!(membership.get_voters());
    fact["outgoing"] = json!(membership.get_voters_outgoing());
    fact["learners"] = json!(membership.get_learners());
    fact
}

fn entries(entries: &[Entry]) -> Value {
    let describe = |entry: &Entry| match entry.get_entry_type() {
        EntryType::EntryNormal => json!({"term": entry.term, "data": digest(entry)}),
        _ => json!({"term": entry.term, "data": digest(entry), "changes": []}),
    };
    entries.iter().map(describe).collect()
}

/// Stands for a command, which may be large or secret. FNV-1a, unlike `DefaultHasher`, is the same in every build.
fn digest(entry: &Entry) -> String {
    if entry.data.is_empty() {
        return String::new();
    }
    let hash = entry.data.iter().fold(0xcbf29ce484222325u64, |hash, &byte| (hash ^ byte as u64).wrapping_mul(0x100000001b3));
    format!("{hash:016x}")
}
